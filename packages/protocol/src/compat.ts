/** Names and signatures of release fe26327, kept for programs that were written against it. */
import { MalformedBytes } from './byte-reader.js'
import { entryKinds, noPublisher, type LogEntry, type PendingEntry } from './entry.js'
import * as blocks from './entry-block.js'
import { EntryRun, type LogRun } from './entry-run.js'
import { asEpoch, asPublisherId, type Epoch, type PublisherId, type Timestamp } from './ids.js'
import type { ServerMessage, ServerMessageOf } from './server-messages.js'
import * as wire from './server-wire.js'
import type { VersionRange } from './versions.js'
import { count, flag, list, MalformedMessage, pair, record, text } from './shape.js'

export {
  /** @deprecated Use `LogPosition`. */
  type LogPosition as Place,
  /** @deprecated Use `maxPositionTerms`. */
  maxPositionTerms as maxPlaceReigns,
} from './presence.js'
export {
  /** @deprecated Use `notAnHeir`. */
  notAnHeir as notInSuccession,
} from './server-messages.js'

/**
 * An IPv4 address, or the /64 network of an IPv6 address.
 * @deprecated Import it from `@jwp/transport`.
 */
export function addressGroup(host: string): string {
  const address = host.toLowerCase().replace(/%.*$/, '')
  const ipv4 = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/.exec(address)?.[1]
  if (ipv4 !== undefined || !address.includes(':')) return ipv4 ?? address
  const [head = [], tail = []] = address.split('::').map((half) => (half === '' ? [] : half.split(':')))
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => '0')
  const network = [...head, ...zeros, ...tail].slice(0, 4).map((group) => group.replace(/^0+(?=.)/, ''))
  return `${network.join(':')}::/64`
}

/** @deprecated Pack `EntryRun`s, which gives bytes. */
export interface PendingBlock {
  readonly runs: readonly (readonly [publisher: PublisherId, kind: number, firstN: number, count: number])[]
  /** One body length per entry. */
  readonly lengths: readonly number[]
  readonly bodies: Uint8Array
}

/** @deprecated Pack `LogRun`s, which gives bytes. */
export interface LogBlock extends PendingBlock {
  readonly epochs: readonly (readonly [epoch: Epoch, count: number])[]
  /** Within a run, timestamps rise by one. */
  readonly timestamps: readonly (readonly [first: Timestamp, count: number])[]
}

/** @deprecated Thrown for a `PendingBlock` or `LogBlock`; bytes give `MalformedBytes`. */
export class MalformedBlock extends MalformedBytes {}

/** Packs the runs as a block, returned as the header followed by the bodies. */
export function packPending(runs: readonly EntryRun[]): readonly Uint8Array[]
/** @deprecated Pass `EntryRun`s. */
export function packPending(entries: readonly PendingEntry[]): PendingBlock
export function packPending(
  given: readonly (EntryRun | PendingEntry)[],
): readonly Uint8Array[] | PendingBlock {
  return packEither(given, blocks.packPending, pendingBlockOf)
}

/** Packs the runs as a block, returned as the header followed by the bodies. */
export function packLog(runs: readonly LogRun[]): readonly Uint8Array[]
/** @deprecated Pass `LogRun`s. */
export function packLog(entries: readonly LogEntry[]): LogBlock
export function packLog(given: readonly (LogRun | LogEntry)[]): readonly Uint8Array[] | LogBlock {
  return packEither(given, blocks.packLog, logBlockOf)
}

/** @throws MalformedBytes when counts, lengths or kinds do not fit together, or there are more than `maxEntries`. */
export function unpackPending(bytes: Uint8Array, maxEntries?: number): EntryRun[]
/** @deprecated Pass bytes. */
export function unpackPending(block: unknown, maxEntries?: number): PendingEntry[]
export function unpackPending(block: unknown, maxEntries = Infinity): EntryRun[] | PendingEntry[] {
  if (block instanceof Uint8Array) return blocks.unpackPending(block, maxEntries)
  const entries = checked(() => entriesOf(block, maxEntries))
  if (entries.some(({ kind }) => kind === 'marker')) throw new MalformedBlock('a marker on its way up')
  return entries
}

/** @throws MalformedBytes when counts, lengths or kinds do not fit together, or there are more than `maxEntries`. */
export function unpackLog(bytes: Uint8Array, maxEntries?: number): LogRun[]
/** @deprecated Pass bytes. */
export function unpackLog(block: unknown, maxEntries?: number): LogEntry[]
export function unpackLog(block: unknown, maxEntries = Infinity): LogRun[] | LogEntry[] {
  if (block instanceof Uint8Array) return blocks.unpackLog(block, maxEntries)
  return checked(() => {
    const entries = entriesOf(block, maxEntries)
    const { length } = entries
    const runs = record({
      epochs: list(pair(text(352), count), length),
      timestamps: list(pair(count, count), length),
    })({ ...(block as object) }, 'block')
    const epochs = expanded(runs.epochs, length, asEpoch)
    const timestamps = expanded(runs.timestamps, length, (first, k) => count(first + k + 1, 'timestamp') - 1)
    return entries.map((entry, k) => ({ ...entry, epoch: epochs[k]!, timestamp: timestamps[k]! }))
  })
}

/** The fields of LOG and UP that release fe26327 had beside its entries. */
const firstFields = { LOG: { from: count, commit: count, ack: flag }, UP: { batch: count } }

type MessageWithEntries =
  | (Omit<ServerMessageOf<'LOG'>, 'runs'> & { readonly entries: readonly LogEntry[] })
  | { readonly type: 'UP'; readonly batch: number; readonly entries: readonly PendingEntry[] }

/** A message in the form in which it travels. A LOG or UP with `entries` in place of `runs` is deprecated: no server reads it. */
export function toWire(message: ServerMessage | MessageWithEntries, spoken?: number): wire.WireMessage {
  if (!('entries' in message)) return wire.toWire(message, spoken)
  const { entries, ...rest } = message
  return { ...rest, block: message.type === 'LOG' ? logBlockOf(message.entries) : pendingBlockOf(entries) }
}

/**
 * @param ours the server's protocol versions. The deprecated LOG and UP with `entries` are accepted only if this is
 * omitted
 * @throws MalformedMessage with the reason
 */
export function fromWire(raw: unknown, ours?: VersionRange): ReturnType<typeof wire.fromWire> {
  const { type } = (raw ?? {}) as Readonly<Record<string, unknown>>
  if (ours !== undefined || (type !== 'LOG' && type !== 'UP') || !('block' in (raw as object)))
    return wire.fromWire(raw, ours)
  const { block, ...rest } = raw as Readonly<Record<string, unknown>>
  try {
    record(firstFields[type])(rest, type)
    return {
      ...rest,
      entries: type === 'LOG' ? unpackLog(block) : unpackPending(block),
    } as unknown as ServerMessage
  } catch (error) {
    throw error instanceof MalformedBlock ? new MalformedMessage(`${type}: ${error.message}`) : error
  }
}

function packEither<Run extends EntryRun, Entry extends PendingEntry, Block extends object>(
  given: readonly unknown[],
  packRuns: (runs: readonly Run[]) => readonly Uint8Array[],
  packEntries: (entries: readonly Entry[]) => Block,
): readonly Uint8Array[] | Block {
  // The type of the items selects the result's form: bytes, or the deprecated block object. An empty list could mean
  // either, so return a value that works as both.
  if (given.length === 0) return Object.assign(packRuns([]), packEntries([]))
  return given[0] instanceof EntryRun
    ? packRuns(given as readonly Run[])
    : packEntries(given as readonly Entry[])
}

function pendingBlockOf(entries: readonly PendingEntry[]): PendingBlock {
  const runs: [PublisherId, number, number, number][] = []
  for (const { publisher, n, kind } of entries) {
    const run = runs.at(-1)
    if (run?.[0] === publisher && entryKinds[run[1]] === kind && run[2] + run[3] === n) run[3]++
    else runs.push([publisher, entryKinds.indexOf(kind), n, 1])
  }
  const lengths = entries.map(({ body }) => body.length)
  const bodies = new Uint8Array(sum(lengths))
  let at = 0
  for (const { body } of entries) {
    bodies.set(body, at)
    at += body.length
  }
  return { runs, lengths, bodies }
}

function logBlockOf(entries: readonly LogEntry[]): LogBlock {
  const epochs: [Epoch, number][] = []
  const timestamps: [Timestamp, number][] = []
  for (const { epoch, timestamp } of entries) {
    const [epochRun, timeRun] = [epochs.at(-1), timestamps.at(-1)]
    if (epochRun?.[0] === epoch) epochRun[1]++
    else epochs.push([epoch, 1])
    if (timeRun !== undefined && timeRun[0] + timeRun[1] === timestamp) timeRun[1]++
    else timestamps.push([timestamp, 1])
  }
  return { ...pendingBlockOf(entries), epochs, timestamps }
}

function entriesOf(block: unknown, maxEntries: number): PendingEntry[] {
  const { runs, lengths, bodies } = (block ?? {}) as Partial<Record<keyof PendingBlock, unknown>>
  if (!(bodies instanceof Uint8Array) || !Array.isArray(lengths)) throw new MalformedBlock('not a block')
  if (lengths.length > maxEntries) throw new MalformedBlock('too many entries')
  const sizes = list(count, maxEntries)(lengths, 'lengths')
  if (sum(sizes) !== bodies.length) throw new MalformedBlock('lengths do not cover the bodies')
  let end = 0
  const heads = expanded(list(runOf, sizes.length)(runs, 'runs'), sizes.length, (head, k) => ({
    ...head,
    n: head.n + k,
  }))
  return heads.map((head, k) => ({
    ...head,
    body: new Uint8Array(bodies.buffer, bodies.byteOffset + (end += sizes[k]!) - sizes[k]!, sizes[k]),
  }))
}

function runOf(run: unknown, where: string): readonly [Omit<PendingEntry, 'body'>, number] {
  const [name, kindNumber, firstN, length] = list<unknown>((field) => field, 4)(run, where)
  const publisher = asPublisherId(text(320)(name, where))
  const kind = entryKinds[count(kindNumber, where)]
  const n = count(firstN, where)
  if (kind === undefined) throw new MalformedBlock('bad run')
  if ((kind === 'marker') !== (publisher === noPublisher) || (kind !== 'marker' && n === 0))
    throw new MalformedBlock('an entry without a publisher or a number')
  return [{ publisher, n, kind }, count(n + count(length, where), where) - n]
}

/** One value per entry, from runs of `[first, count]`. */
function expanded<First, Value>(
  runs: readonly (readonly [First, number])[],
  entries: number,
  valueAt: (first: First, k: number) => Value,
): Value[] {
  if (sum(runs.map(([, length]) => length)) !== entries)
    throw new MalformedBlock('runs do not cover the entries')
  return runs.flatMap(([first, length]) => Array.from({ length }, (_, k) => valueAt(first, k)))
}

function checked<Value>(read: () => Value): Value {
  try {
    return read()
  } catch (error) {
    throw error instanceof MalformedMessage ? new MalformedBlock(error.message) : error
  }
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, each) => total + each, 0)
