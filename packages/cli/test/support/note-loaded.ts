/** Preloaded into a command to record the URL of each loaded file, and the point at which it starts listening. */
import { appendFileSync } from 'node:fs'
import Module, { register } from 'node:module'
import { pathToFileURL } from 'node:url'

const note = (what: string): void => {
  appendFileSync(process.env['LOADED_FILES']!, `${what}\n`)
}

register(new URL('note-loaded-hooks.js', import.meta.url))

const loaders = (Module as unknown as { _extensions: Record<string, (module: Module, file: string) => void> })
  ._extensions
for (const [extension, load] of Object.entries(loaders))
  loaders[extension] = (module, file) => {
    note(pathToFileURL(file).href)
    load(module, file)
  }

if (process.send) {
  const send = process.send.bind(process)
  process.send = ((...words: Parameters<typeof send>) => {
    note('listening')
    return send(...words)
  }) as typeof send
}
