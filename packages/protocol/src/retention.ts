/** Retention policies and purges: the bodies of their log entries, and the rows of their tables. */
import { broadcastFilter } from './access.js'
import { headsShape, marksShape, type Contested } from './contested.js'
import type { LogIndex, PublisherMark, Timestamp } from './ids.js'
import { inboxKindOf } from './inboxes.js'
import { maxOperatorWordsLength, maxTopicBytes } from './limits.js'
import { count, MalformedMessage, maybe, record, text, type Check } from './shape.js'
import { isMemberTopic } from './rooms.js'
import { whyNoFilter } from './topics.js'

export const maxPolicies = 1_000
export const maxTombstones = 10_000
/** The most publishers in the version vector of one retention policy. */
export const maxPolicyMarks = 32

/**
 * The limits of a retention policy. An absent limit does not apply, and a change that sets no limit removes the policy.
 */
export interface PolicyLimits {
  readonly ageMs?: number | undefined
  readonly messages?: number | undefined
  readonly bytes?: number | undefined
}

export interface PolicyBody {
  readonly filter: string
  readonly limits: PolicyLimits
  /** The earlier changes that this one supersedes. */
  readonly knows: readonly PublisherMark[]
  /** The operator who made the change; absent if a server republished it after a merge. */
  readonly by?: string | undefined
}

export interface PolicyRow extends Contested<PolicyLimits> {
  /** The log index of the last change. */
  readonly index: LogIndex
}

export interface PurgeBody {
  readonly filter: string
  /** Matching messages with a timestamp up to and including this one are deleted. */
  readonly before: Timestamp
  /** The operator; absent if a server republished the purge after a merge. */
  readonly by?: string | undefined
}

export interface Tombstone {
  readonly before: Timestamp
  readonly index: LogIndex
}

/** Unlike a subscription, a policy or purge may select broadcasts, or the inboxes of all users. */
export function whyNoRetentionFilter(value: unknown): string | undefined {
  if (value === broadcastFilter) return undefined
  if (typeof value === 'string' && isMemberTopic(value)) return 'presence is not kept in history'
  const isInbox = typeof value === 'string' && inboxKindOf(value) !== undefined
  return whyNoFilter(isInbox ? `_${value.slice(1)}` : value)
}

export const hasLimit = ({ ageMs, messages, bytes }: PolicyLimits): boolean =>
  (ageMs ?? messages ?? bytes) !== undefined

/** The flags of `jwp retention set` for these limits. */
export function policyFlags({ ageMs, messages, bytes }: PolicyLimits): string {
  return [
    ...(ageMs === undefined ? [] : [`--age ${ageText(ageMs)}`]),
    ...(messages === undefined ? [] : [`--messages ${messages}`]),
    ...(bytes === undefined ? [] : [`--bytes ${sizeText(bytes)}`]),
  ].join(' ')
}

export const ageText = (ms: number): string =>
  inLargestUnit(ms, { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000, ms: 1 })

export const sizeText = (bytes: number): string =>
  inLargestUnit(bytes, { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10, '': 1 })

function inLargestUnit(value: number, units: Readonly<Record<string, number>>): string {
  const all = Object.entries(units)
  const [unit, size] = all.find(([, each]) => value % each === 0) ?? all.at(-1)!
  return `${value / size}${unit}`
}

const filter: Check<string> = (value, where) => {
  const whyNot = whyNoRetentionFilter(value)
  if (whyNot !== undefined) throw new MalformedMessage(whyNot)
  return text(maxTopicBytes)(value, where)
}

const limit = maybe<number>((value, where) => {
  if (Number.isSafeInteger(value) && (value as number) > 0) return value as number
  throw new MalformedMessage(`${where} must be an integer, 1 or more`)
})

const by = maybe(text(maxOperatorWordsLength))
const knows = marksShape(maxPolicyMarks)

export const policyLimitsShape: Check<PolicyLimits> = record({ ageMs: limit, messages: limit, bytes: limit })
export const policyBodyShape: Check<PolicyBody> = record({ filter, limits: policyLimitsShape, knows, by })
export const policyRowShape: Check<PolicyRow> = record({
  heads: headsShape(policyLimitsShape, maxPolicyMarks),
  knows,
  index: count,
})
export const purgeBodyShape: Check<PurgeBody> = record({ filter, before: count, by })
export const tombstoneShape: Check<Tombstone> = record({ before: count, index: count })
