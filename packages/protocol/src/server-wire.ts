/**
 * The wire format of messages between servers. Frequent ones have fixed binary layouts (`packed-wire.ts`), and the rest
 * have named fields. Incoming messages are validated field by field before a core sees them.
 */
import type { Address } from './address.js'
import { backlogStatusShape } from './backlog-status.js'
import { maxStandbys } from './clock-messages.js'
import { logAgeShape, memberStatesShape, originShape, settingsShape } from './cluster-facts.js'
import { standingShape, strictJoinShape, strictStatusShape } from './cluster-record.js'
import {
  maxAnnouncedLoads,
  maxContacts,
  maxHexDigits,
  maxOfferedSalts,
  maxReportedStrangers,
  maxHomes,
  maxSampledMembers,
  maxSecretBytes,
  maxServerNameLength,
  maxUsernameBytes,
} from './limits.js'
import { historyChecks } from './history-messages.js'
import { treeLevelsShape } from './levels.js'
import { machineFactsShape } from './machine-facts.js'
import type { PackedMessage } from './packed-message.js'
import { packMessage, unpackMessage } from './packed-wire.js'
import type { ForeignMessage, RefusalReason, ServerMessage, ServerMessageType } from './server-messages.js'
import {
  count,
  finite,
  flag,
  hex,
  list,
  MalformedMessage,
  maybe,
  oneOf,
  pair,
  port,
  record,
  text,
  type Check,
} from './shape.js'
import { snapshotRowsFields } from './snapshot-rows.js'
import { highestInCommon, serverProtocolVersions, versionRangeFrom, type VersionRange } from './versions.js'

/** A message between servers in the form in which it is sent: named fields, or a fixed binary layout. */
export type WireMessage = Readonly<Record<string, unknown>> | PackedMessage

/**
 * @param spoken the protocol version agreed on this link. A link's first message carries the supported range instead
 */
export function toWire(message: ServerMessage, spoken: number = serverProtocolVersions[1]): WireMessage {
  const packed = packMessage(message)
  if (packed !== undefined) return packed
  if (firstMessages.has(message.type)) return { ...message, versions: serverProtocolVersions }
  if (firstAnswers.has(message.type)) return { ...message, version: spoken }
  return message
}

/** The messages that may open a link. They carry the protocol versions that their sender supports. */
const firstMessages = new Set(['AUTHENTICATE', 'PROBE', 'OFFER', 'STATUS'])
/** The answers to a link's first message. They carry the agreed protocol version. */
const firstAnswers = new Set([
  'AUTHENTICATION_SUCCESS',
  'REFUSE',
  'PROBE_RESULT',
  'OFFER_RESULT',
  'STATUS_RESULT',
])

/**
 * The protocol version agreed by a peer's first message or first answer. Undefined for other messages, or if no version
 * is in common.
 */
export function versionSpoken(raw: unknown, ours: VersionRange = serverProtocolVersions): number | undefined {
  // A packed message is never part of the handshake.
  if (raw instanceof Uint8Array) return undefined
  const theirs = versionsIn(raw)
  return theirs === 'not here' || theirs === undefined ? undefined : highestInCommon(ours, theirs)
}

/**
 * Decodes a message. The protocol versions are checked first, since the other fields depend on them.
 * @throws MalformedMessage with the reason
 */
export function fromWire(
  raw: unknown,
  ours: VersionRange = serverProtocolVersions,
): ServerMessage | ForeignMessage {
  if (raw instanceof Uint8Array) return unpackMessage(raw)
  const theirs = versionsIn(raw)
  if (theirs === 'not here' || versionSpoken(raw, ours) !== undefined) return knownFromWire(raw)
  const { type, secret } = raw as { type: string; secret?: unknown }
  if (!firstMessages.has(type)) return { type: 'FOREIGN', versions: theirs }
  return { type: 'FOREIGN', versions: theirs, secret: typeof secret === 'string' ? secret : '' }
}

/** The versions in a handshake message; undefined if it predates versioning, and 'not here' for other message types. */
function versionsIn(raw: unknown): VersionRange | 'not here' | undefined {
  const { type, versions, version } = (raw ?? {}) as Readonly<Record<string, unknown>>
  if (typeof type !== 'string') return 'not here'
  if (firstMessages.has(type)) return versionRangeFrom(versions)
  if (firstAnswers.has(type)) return versionRangeFrom(version)
  // A refusal is only text and is valid in every version, unless it reports a version mismatch.
  return type === 'AUTHENTICATION_FAIL' ? (versionRangeFrom(versions) ?? 'not here') : 'not here'
}

/** Messages that only clocks send. Receiving one means that a clock's port was configured instead of a server's. */
const clockMessageTypes: ReadonlySet<string> = new Set(['GRANT', 'TIME_REFUSED', 'NOT_LEADER'])
export const whatAClockSays = 'what listens there is a clock; servers listen at other ports'
export class MessageFromClock extends MalformedMessage {}

function knownFromWire(raw: unknown): ServerMessage {
  const type = typeof raw === 'object' && raw !== null ? (raw as { type?: unknown }).type : undefined
  if (typeof type !== 'string' || !Object.hasOwn(readers, type)) {
    if (typeof type === 'string' && clockMessageTypes.has(type)) throw new MessageFromClock(whatAClockSays)
    throw new MalformedMessage('not a message between servers')
  }
  try {
    return readers[type as NamedType](raw as object)
  } catch (error) {
    if (error instanceof MalformedMessage) throw new MalformedMessage(`${type}: ${error.message}`)
    throw error
  }
}

const name = text(maxServerNameLength)
const id = text(320)
const epoch = text(352)
const secret = text(maxSecretBytes)
const info = text(4_096)
const host = text(256)
const lineage = list(pair(epoch, count), 100_000)
const address = record({ name, host, port, secret })
const ancestor = record({ id, address })
const path = list(ancestor, 1_024)
const succession = list(ancestor, 4_096)
const position = record({
  epochNumber: count,
  index: count,
  rank: count,
  id,
  recordVersion: maybe(count),
  treeSize: maybe(count),
  mayClaim: maybe(flag),
})
const clockAddress = record({ host, port })
const clock = record({ host, port, standbys: maybe(list(clockAddress, maxStandbys)) })
const refusals: readonly RefusalReason[] = [
  'cycle',
  'orphan',
  'busy',
  'senior',
  'full',
  'taken',
  'restored',
  'rooted',
]
const why = oneOf(refusals)
const versions = pair(count, count)
const username = text(maxUsernameBytes)
const digits = hex(maxHexDigits)
const levels = treeLevelsShape
const origin = maybe(originShape)
const settings = maybe(settingsShape)
const states = maybe(memberStatesShape)
const strict = maybe(strictJoinShape)
const standing = maybe(standingShape)
const revoked = maybe(record({ users: count, messages: count }))
const joinFields = {
  id,
  name,
  hostname: host,
  port,
  length: count,
  size: count,
  sinceMs: finite,
  root: flag,
  levels,
  origin,
}

const status = record({
  id,
  version: text(64),
  protocol: versions,
  machine: maybe(machineFactsShape),
  speaks: maybe(count),
  levels: maybe(levels),
  name,
  hostname: host,
  port,
  role: oneOf(['root', 'child', 'orphan']),
  epoch: maybe(epoch),
  parent: maybe(address),
  ancestry: path,
  succession,
  children: list(record({ id, address, size: count, core: flag }), 65_536),
  clients: count,
  maxClients: maybe(count),
  messagesIn: maybe(count),
  log: record({ first: count, last: count, commit: count, applied: count, everywhere: count, bytes: count }),
  history: maybe(
    record({
      bytes: count,
      messages: count,
      capacity: count,
      toCopy: finite,
      missing: count,
      disk: maybe(record({ free: count, floor: count, reserve: count })),
    }),
  ),
  losses: maybe(list(record({ kind: text(64), cause: text(64), count, agoMs: count }), 256)),
  backlogs: maybe(backlogStatusShape),
  quotas: maybe(
    list(
      record({ name: text(64), unit: oneOf(['bytes', 'count']), used: count, limit: count, refusals: count }),
      256,
    ),
  ),
  pending: count,
  users: count,
  online: count,
  contacts: count,
  clock: record({ host, port, mode: oneOf(['clock', 'hybrid', 'not-root']), refusal: maybe(info) }),
  times: maybe(record({ machineMs: finite, logMs: maybe(finite) })),
  parentLatencyMs: maybe(finite),
  search: maybe(record({ lost: id, tookMs: finite, agoMs: finite })),
  lost: maybe(list(record({ name, agoMs: finite }), 1_024)),
  peers: maybe(list(address, maxContacts)),
  settings,
  strict: maybe(strictStatusShape),
  leaving: flag,
  draining: maybe(flag),
  diskStalled: maybe(flag),
  lastTimestamp: count,
  publishers: count,
})

/** An address from a file or a peer. @throws MalformedMessage */
export const addressFromWire = (value: unknown): Address => address(value, 'address') as Address

/** The message types that are sent with named fields. */
type NamedType = Exclude<ServerMessageType, 'LOG' | 'UP' | 'ACK' | 'HELD' | 'HEARTBEAT'>
type Checks = Readonly<Record<NamedType, Check<object>>>

const checks: Checks = {
  AUTHENTICATE: record({
    ...joinFields,
    secret,
    mysecret: secret,
    lineage,
    base: count,
    dry: flag,
    insists: maybe(flag),
    revoked,
    strict,
    settings,
    speaks: count,
  }),
  AUTHENTICATION_FAIL: record({ info, versions: maybe(versions) }),
  AUTHENTICATION_SUCCESS: record({
    id,
    path,
    succession,
    rootLineage: lineage,
    epochNumber: count,
    resumedStamp: maybe(count),
    everywhere: count,
    contacts: list(address, 4 * maxContacts),
    clock,
    speaks: count,
    levels,
    you: address,
    hasRules: maybe(flag),
    revoked,
    age: maybe(logAgeShape),
    strict: standing,
    settings,
  }),
  REFUSE: record({
    why,
    position: maybe(position),
    redirect: maybe(address),
    info: maybe(info),
    levels: maybe(levels),
  }),
  CHECK: record({ ...joinFields, nonce: count }),
  CHECK_RESULT: record({
    nonce: count,
    ok: flag,
    why: maybe(why),
    info: maybe(info),
    position: maybe(position),
    rootLineage: maybe(lineage),
    hasRules: maybe(flag),
    epochNumber: count,
  }),
  SNAPSHOT: record({
    index: count,
    lineage,
    lastTimestamp: count,
    level: maybe(count),
    parts: count,
    ...snapshotRowsFields,
  }),
  SNAPSHOT_PART: record({ index: count, part: count, ...snapshotRowsFields }),
  ...historyChecks,
  LOST: record({}),
  ROLL_CALL: record({ number: count }),
  ROLL_ANSWER: record({ number: count, homes: list(id, maxHomes) }),
  PATH: record({ path, succession, epochNumber: count, resumedStamp: maybe(count), clock, strict: standing }),
  REPORT: record({
    applied: count,
    size: count,
    members: list(address, maxSampledMembers),
    strangers: maybe(list(address, maxReportedStrangers)),
    draining: maybe(flag),
    diskStalled: maybe(flag),
    levels,
    states,
  }),
  EVERYWHERE: record({ index: count }),
  SOME: record({ members: list(address, maxSampledMembers), levels, states, unreachable: maybe(flag) }),
  LOADS: record({
    servers: count,
    clients: count,
    least: list(record({ address, clients: count, limit: maybe(count) }), maxAnnouncedLoads),
    quotaMemory: maybe(count),
  }),
  GROW: record({ nonce: count, most: count }),
  GROW_RESULT: record({ nonce: count, ok: flag, servers: count }),
  GROW_OVER: record({}),
  LOGIN_REQUEST: record({ nonce: count, username, salt: maybe(digits), verifier: maybe(digits) }),
  LOGIN_ALLOWED: record({
    nonce: count,
    username,
    salt: digits,
    verifier: digits,
    account: maybe(digits),
  }),
  LOGIN_DENIED: record({ nonce: count, salts: list(digits, maxOfferedSalts), busy: flag }),
  LEAVE: record({ to: maybe(address), hasFailed: maybe(flag) }),
  PROBE: record({ secret, id, address, length: count, size: count, sinceMs: finite, levels, origin, strict }),
  PROBE_RESULT: record({
    root: maybe(ancestor),
    own: maybe(record({ length: count, size: count, sinceMs: finite })),
    levels: maybe(levels),
    origin,
  }),
  OFFER: record({ secret, clients: count, count, full: maybe(flag), diskStalled: maybe(flag) }),
  OFFER_RESULT: record({ count, clients: count }),
  STATUS: record({ secret }),
  STATUS_RESULT: record({ status }),
}

function checked(type: NamedType): (raw: object) => ServerMessage {
  const check = checks[type]
  // Validation omits undefined fields, while some message types declare them as `| undefined`, hence the cast.
  return (raw) => ({ ...check(raw, 'it'), type }) as unknown as ServerMessage
}

const readers = Object.fromEntries(
  Object.keys(checks).map((type) => [type, checked(type as NamedType)]),
) as Readonly<Record<NamedType, (raw: object) => ServerMessage>>
