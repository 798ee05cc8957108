/** Preloaded into a command to record the URL of each loaded file, and the point at which it starts listening. */
import { appendFileSync } from 'node:fs'
import { registerHooks } from 'node:module'

const note = (what: string): void => {
  appendFileSync(process.env['LOADED_FILES']!, `${what}\n`)
}

registerHooks({
  load(url, context, next) {
    note(url)
    return next(url, context)
  },
})

if (process.send) {
  const send = process.send.bind(process)
  process.send = ((...words: Parameters<typeof send>) => {
    note('listening')
    return send(...words)
  }) as typeof send
}
