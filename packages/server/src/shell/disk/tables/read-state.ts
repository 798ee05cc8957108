/**
 * Reads and validates a data folder's contents before anything is written. The core checks that the entries form a
 * valid log.
 */
import type { EntryRun, LogIndex, NumberRange, PublisherMark } from '@jwp/protocol'
import {
  MalformedBytes,
  MalformedMessage,
  RunTable,
  addressFromWire,
  asEpoch,
  asPublisherId,
  asServerId,
  count,
  lineageEnd,
  list,
  maxRememberedOthers,
  pair,
  record,
  text,
  unpackPending,
  type Address,
} from '@jwp/protocol'
import { recordHomeShape } from '@jwp/protocol/internal'
import { joinParts, type StoredBase, type StoredState } from '@jwp/server/core'
import type { StoredShape } from './change-writer.js'
import { DiskLogStore } from './disk-log-store.js'
import { LogBlocks } from './log-blocks.js'
import { OtherBlocks } from './other-blocks.js'
import { ProjectionStore } from './projection-store.js'
import { QueueBlocks } from './queue-blocks.js'
import { DamagedData, decodeBlock, decodeRecord } from '../records/record.js'
import { firstFormat, openEnvironment, type FactName, type Tables } from './tables.js'

export interface FolderContents {
  /** The stored state without its entries, which `log` serves. Undefined if nothing was stored yet. */
  readonly state: StoredState | undefined
  readonly log: DiskLogStore
  readonly shape: StoredShape
  readonly contacts: readonly Address[]
}

const name = text(1_024)
const baseFact = record({
  index: count,
  lineage: list(pair(name, count), 1_000_000),
  lastTimestamp: count,
})

const strictFact = record({ member: name, key: name, version: count, term: count, home: recordHomeShape })

/** Reads everything, the log included, and keeps nothing. @throws DamagedData */
export function verifyContents(tables: Tables): void {
  readContents(tables).log.verify()
}

/** Reads only the keys of the log's blocks. @throws DamagedData */
export function readContents(tables: Tables): FolderContents {
  try {
    const others = readOthers(tables)
    const projections = [...tables.projections].map(
      ([table, database]) => new ProjectionStore(table, database, tables.digests),
    )
    const base = readBase(tables, others.indexes, projections)
    const end = fact(tables, 'end', count) ?? base.index
    if (end < base.index) throw new DamagedData(`the log ends at ${end}, before its base ${base.index}`)
    const blocks = new LogBlocks(tables, [...tables.log.getKeys({})], base.index, end)
    const queue = readQueue(tables)
    const strict = fact(tables, 'strict', strictFact)
    const state: StoredState = {
      base,
      runs: [],
      commit: fact(tables, 'commit', count) ?? 0,
      highestEpochNumber: fact(tables, 'epoch', count) ?? 0,
      ...(strict && { strict: { ...strict, member: asServerId(strict.member) } }),
      queue: queue.runs,
      cursors: numbersOf(tables.cursors),
    }
    const { commit, highestEpochNumber, cursors } = state
    const isNew = end === 0 && commit + highestEpochNumber + cursors.length + state.queue.length === 0
    return {
      state: isNew && strict === undefined ? undefined : state,
      log: new DiskLogStore(tables, blocks),
      shape: {
        log: blocks,
        queue: queue.blocks,
        others: others.blocks,
        projections,
        format: fact(tables, 'format', count) ?? firstFormat,
      },
      contacts: fact(tables, 'contacts', list(addressFromWire, 10_000)) ?? [],
    }
  } catch (error) {
    if (error instanceof MalformedMessage || error instanceof MalformedBytes)
      throw new DamagedData(error.message)
    throw error
  }
}

/** @throws DamagedData */
export function fact<Value>(
  { facts }: Pick<Tables, 'facts'>,
  name: FactName,
  check: (value: unknown, where: string) => Value,
): Value | undefined {
  const stored = facts.get(name)
  return stored === undefined ? undefined : check(decodeRecord(stored, name), name)
}

/**
 * Reads a data folder's format version and the name of the server that owns it. Both are undefined for a new folder. An
 * initialised folder is not modified, even if its format is unknown.
 * @throws DamagedData
 */
export async function identify(
  folder: string,
): Promise<{ format: number | undefined; owner: string | undefined }> {
  const root = await openEnvironment(folder, { sync: true })
  try {
    const tables = { facts: root.openDB<Buffer, FactName>('facts', { encoding: 'binary' }) }
    return { format: fact(tables, 'format', count), owner: fact(tables, 'server', String) }
  } finally {
    await root.close()
  }
}

function readOthers(tables: Tables): { indexes: LogIndex[]; blocks: OtherBlocks } {
  const indexes: LogIndex[] = []
  const blocks: (readonly [LogIndex, number])[] = []
  for (const { key, value } of tables.others.getRange({})) {
    const what = `the block of other positions at ${key}`
    const block = list(count, Infinity)(decodeRecord(value, what), what)
    for (const index of block) indexes.push(index)
    blocks.push([key, block.length])
  }
  return { indexes: indexes.slice(-maxRememberedOthers), blocks: new OtherBlocks(tables, blocks) }
}

function readBase(tables: Tables, others: LogIndex[], projections: readonly ProjectionStore[]): StoredBase {
  const { index, lineage, lastTimestamp } = fact(tables, 'base', baseFact) ?? {
    index: 0,
    lineage: [],
    lastTimestamp: 0,
  }
  const epochs = lineage.map(([epoch, last]) => [asEpoch(epoch), last] as const)
  if (lineageEnd(epochs) !== index) throw new DamagedData('the lineage does not end at the base')
  const marks = numbersOf(tables.marks)
  const level = fact(tables, 'level', count)
  const base = { index, lineage: epochs, lastTimestamp, marks, others, level }
  return joinParts<StoredBase>([base, ...projections.map((store) => store.read())])
}

const ranges = list<NumberRange>((value, where) => {
  const [publisher, first, length] = list<unknown>((each) => each, 3)(value, where)
  return [asPublisherId(name(publisher, where)), count(first, where), count(length, where)]
}, 1_000_000)

function readQueue(tables: Tables): { runs: EntryRun[]; blocks: QueueBlocks } {
  const blocks = new QueueBlocks(tables)
  const queue = new RunTable()
  for (const { key: number, value } of tables.queue.getRange({})) {
    const what = `block ${number} of the queue`
    const left = tables.unqueued.get(number)
    const gone = left === undefined ? [] : ranges(decodeRecord(left, what), what)
    const block = new RunTable()
    for (const run of unpackPending(decodeBlock(value, what))) block.add(run)
    for (const range of gone) block.take(...range)
    const runs = block.all()
    blocks.restored(number, runs, gone)
    for (const run of runs) queue.add(run)
  }
  return { runs: queue.all(), blocks }
}

function numbersOf(table: Tables['marks']): PublisherMark[] {
  return [...table.getRange({})].map(
    ({ key, value }) => [asPublisherId(key), count(value, 'a number beside a publisher')] as const,
  )
}
