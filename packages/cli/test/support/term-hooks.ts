/** A loader hook that sends SIGTERM to its own process when oclif is first imported. */
import type { ResolveHook } from 'node:module'

let isAsked = false

export const resolve: ResolveHook = async (specifier, context, next) => {
  if (specifier.startsWith('@oclif/') && !isAsked) {
    isAsked = true
    process.kill(process.pid, 'SIGTERM')
  }
  return next(specifier, context)
}
