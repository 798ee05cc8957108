/** The client's connection state: looking for a server, online or stopped. */
import type { Endpoint } from '@jwp/protocol'

export type Phase =
  | { readonly is: 'idle' }
  | { readonly is: 'pausing'; readonly untilMs: number }
  | {
      readonly is: 'dialling'
      readonly endpoint: Endpoint
      readonly sinceMs: number
      readonly deadlineMs: number
    }
  | LoggingIn
  | { readonly is: 'online'; readonly endpoint: Endpoint; readonly sinceMs: number }
  | { readonly is: 'stopped' }

export interface LoggingIn {
  readonly is: 'logging-in'
  readonly endpoint: Endpoint
  /** When the dial began. */
  readonly sinceMs: number
  readonly deadlineMs: number
}

/**
 * A connection that stays online this long counts as stable. When it is lost, a new round of attempts starts
 * immediately.
 */
export const stableAfterMs = 1_000

export const onlineForMs = (phase: Phase, nowMs: number): number =>
  phase.is === 'online' ? nowMs - phase.sinceMs : 0

export const isStable = (phase: Phase, nowMs: number): boolean =>
  phase.is === 'online' && onlineForMs(phase, nowMs) >= stableAfterMs
