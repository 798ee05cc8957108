/** Consumer groups: their names, limits and dead letters. */
import { maxTopicBytes, maxTopicLevels } from './limits.js'
import { utf8Length } from './utf8-length.js'

export const maxGroups = 1_024
export const maxGroupMembers = 4_096

/** The numeric options of CONSUME, each with its range and default. */
export const consumeLimits = {
  concurrency: { min: 0, max: 10_000, default: 1 },
  maxAttempts: { min: 1, max: 1_000, default: 5 },
  backoffMs: { min: 0, max: 3_600_000, default: 1_000 },
  leaseMs: { min: 1_000, max: 86_400_000, default: 30_000 },
} as const

/** An error message if the group name is invalid, otherwise undefined. The name must fit one topic level. */
export function whyNoGroupName(name: unknown): string | undefined {
  return typeof name === 'string' && /^[^/+#\p{Cc}\p{Cs}]{1,64}$/u.test(name)
    ? undefined
    : 'a group name has 1 to 64 characters, without /, +, # or control characters'
}

export const isDeadLetterTopic = (name: string): boolean => name.startsWith('$dead/')

/** `$dead/GROUP/TOPIC`, or `$dead/GROUP` if that would exceed the limits of a topic. */
export function deadLetterTopicOf(group: string, topic: string): string {
  const whole = `$dead/${group}/${topic}`
  const fits = utf8Length(whole) <= maxTopicBytes && whole.split('/').length <= maxTopicLevels
  return fits ? whole : `$dead/${group}`
}

/** A dead letter's original topic, or empty if it was too long to keep. */
export const originOfDeadLetter = (topic: string): string => topic.split('/').slice(2).join('/')

/** Why a job became a dead letter, and which message it was. */
export interface DeadLetter {
  /** How its last attempt ended. `unknown`: a server of an earlier release has handled that attempt. */
  readonly reason: 'failed' | 'lease-expired' | 'member-lost' | 'unknown'
  /** With `failed`: the handler's error, in up to 512 characters. */
  readonly error?: string
  readonly attempts: number
  /**
   * This field and the next three identify the original message. Its user needs no field, since the dead letter has the
   * same user.
   */
  readonly topic: string
  readonly publisher: string
  readonly n: number
  readonly timestamp: number
}

/** A row of `jwp groups`. */
export interface GroupReport {
  readonly name: string
  readonly filter: string
  /** The group outlives its members. */
  readonly isDurable: boolean
  readonly members: readonly {
    readonly username: string
    readonly server: string
    readonly concurrency: number
    readonly inFlight: number
  }[]
  /** Jobs that wait for a member or for their next attempt. */
  readonly lag: number
  readonly inFlight: number
  readonly deadLetters: number
  /** An upper bound on the number of jobs that were evicted or expired before any of the group's consumers got them. */
  readonly missed: number
}
