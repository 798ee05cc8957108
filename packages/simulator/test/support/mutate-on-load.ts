/**
 * A module loader hook that applies a mutant to its file. A module imported with the suffix `?mutant` is loaded a
 * second time with all its imports, beside the unmodified code.
 */
import type { LoadHook, ResolveHook } from 'node:module'
import type { Mutant } from './mutants.js'

export interface Mutation {
  readonly mutant: Mutant
  /** Mutate only the copy loaded through `?mutant`. Default false. */
  readonly onlyMarked?: boolean
}

const mark = '?mutant'
let mutant: Mutant
let end: string

export function initialize({ mutant: given, onlyMarked = false }: Mutation): void {
  mutant = given
  end = `/packages/${mutant.file}${onlyMarked ? mark : ''}`
}

export const resolve: ResolveHook = async (specifier, context, nextResolve) => {
  const resolved = await nextResolve(specifier, context)
  const isMarked = context.parentURL?.endsWith(mark) === true && resolved.url.startsWith('file:')
  return isMarked && !resolved.url.endsWith(mark) ? { ...resolved, url: `${resolved.url}${mark}` } : resolved
}

export const load: LoadHook = async (url, context, nextLoad) => {
  const loaded = await nextLoad(url, context)
  if (!url.endsWith(end)) return loaded
  const source = Buffer.from(loaded.source as Uint8Array).toString()
  if (source.split(mutant.from).length !== 2) {
    throw new Error(
      `"${mutant.from}" is in ${mutant.file} ${source.split(mutant.from).length - 1} times, not once`,
    )
  }
  return { ...loaded, source: source.replace(mutant.from, () => mutant.to) }
}
