/** A loader hook that records the URL of each ES module. */
import { appendFileSync } from 'node:fs'
import type { LoadHook } from 'node:module'

export const load: LoadHook = (url, context, next) => {
  appendFileSync(process.env['LOADED_FILES']!, `${url}\n`)
  return next(url, context)
}
