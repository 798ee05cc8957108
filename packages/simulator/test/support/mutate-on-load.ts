/**
 * Module loader hooks that apply a mutant to its file. A module imported with the suffix `?mutant` is loaded a second
 * time with all its imports, beside the unmodified code.
 */
import { registerHooks } from 'node:module'
import type { Mutant } from './mutants.js'

const mark = '?mutant'

/** @param onlyMarked mutate only the copy loaded through `?mutant` */
export function mutateOnLoad({ file, from, to }: Mutant, { onlyMarked = false } = {}): void {
  const end = `/packages/${file}${onlyMarked ? mark : ''}`
  registerHooks({
    resolve(specifier, context, nextResolve) {
      const resolved = nextResolve(specifier, context)
      const isMarked = context.parentURL?.endsWith(mark) === true && resolved.url.startsWith('file:')
      return isMarked && !resolved.url.endsWith(mark)
        ? { ...resolved, url: `${resolved.url}${mark}` }
        : resolved
    },
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context)
      if (!url.endsWith(end)) return loaded
      const parts = Buffer.from(loaded.source as Uint8Array)
        .toString()
        .split(from)
      if (parts.length !== 2) throw new Error(`"${from}" is in ${file} ${parts.length - 1} times, not once`)
      return { ...loaded, source: parts.join(to) }
    },
  })
}
