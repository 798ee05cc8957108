/**
 * The IPC messages between a `jwp server` or `jwp clock` and its supervisor, if it has one. See `end-request.ts` for
 * how the child stops with its supervisor.
 */
import type { ExitCode } from '../failure/exit-codes.js'

export type SupervisedMessage =
  | { readonly type: 'listening'; readonly port: number }
  | {
      readonly type: 'failed'
      readonly message: string
      readonly advice: string | undefined
      readonly exitCode: ExitCode
    }

/** The supervisor's only message. It replaces SIGTERM on Windows, where that signal kills a process at once. */
export const shutdownRequest = 'jwp:shutdown'

export function notifySupervisor(message: SupervisedMessage): void {
  // Ignore send errors: if the supervisor has died, the closed channel stops this process anyway.
  process.send?.(message, undefined, undefined, () => undefined)
}

/** Returns undefined for any other value, because the channel may carry unrelated messages. */
export function supervisedMessageOf(value: unknown): SupervisedMessage | undefined {
  if (typeof value !== 'object' || value === null || !('type' in value)) return undefined
  if (value.type === 'listening' || value.type === 'failed') return value as SupervisedMessage
  return undefined
}
