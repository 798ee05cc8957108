/**
 * Keeps a complete copy of every server's log, updated after each turn through `inspect()`, and checks the log
 * invariants: an epoch and index identify one entry, each publisher's sequence numbers have no gap, and timestamps
 * rise. Entries that a server has dropped, or skipped with a snapshot, are filled in from other servers' logs.
 */
import { epochAt, type Lineage, type LogEntry, type RegisterBody } from '@jwp/protocol'
import type { Inspection } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import type { Accuse } from './violation.js'
import { jsonOf } from './read-bytes.js'

interface ShadowEntry {
  readonly key: string
  readonly epoch: string
  readonly timestamp: number
  readonly publisher: string
  readonly n: number
  /** For a `skip` entry: the publishers, each with the last sequence number that is skipped. */
  readonly skips: readonly (readonly [string, number])[]
  /** For an `expire` entry: the publishers that expire, unless they have published beyond the given sequence number. */
  readonly expires: readonly (readonly [string, number])[]
  readonly registers: RegisterBody | undefined
  readonly kind: LogEntry['kind']
  readonly body: Uint8Array
  readonly isActivity: boolean
  /** The message's topic. Undefined for broadcasts and other kinds of entry. */
  readonly topic: string | undefined
  /** Whether the entry sets or clears its topic's retained message. */
  readonly retain: LogEntry['retain']
}

export interface ShadowLog {
  readonly entries: ShadowEntry[]
  /** The first index of each entry. A key can repeat if an expired publisher starts again at sequence number 1. */
  readonly indexByKey: Map<string, number>
  readonly numbers: Map<string, number>
  /** By index of a `skip` or `expire` entry: the publishers' sequence numbers before it. */
  readonly beforeJumps: Map<number, readonly (readonly [string, number])[]>
  applied: number
  /** The server has dropped all entries up to this index. */
  dropped: number
  /** `dropped` has risen in the server's last turn. */
  hasJustDropped: boolean
  /** The entries that the server truncated in its last turn. */
  justCut: readonly ShadowEntry[]
}

export const entryKey = (publisher: string, n: number): string => `${publisher}:${n}`

export class LogShadow implements Observer {
  readonly #logs = new Map<ServerProcess, ShadowLog>()
  /** The entry that any server or client has seen at each epoch and index. */
  readonly #written = new Map<string, ShadowEntry>()
  readonly #accuse: Accuse
  /** The number of applied entries that servers truncated, which is expected only after a partition. */
  cutApplied = 0
  /** The number of publisher expiries, summed over all servers. */
  forgotten = 0
  /** Entries that appear twice in some log, because their publisher expired and then resent them. */
  readonly loggedAgain = new Set<string>()
  /** The policy changes and purges of all terms, including those that a merge has skipped or that died with a log. */
  readonly policyChanges: ShadowEntry[] = []
  /** For each policy change, the log before it, even if a merge has since discarded that branch. */
  readonly beforePolicies: ShadowEntry[][] = []
  /** The ACL changes of all terms, each with its index. */
  readonly accessChanges: (readonly [number, ShadowEntry])[] = []
  /**
   * Entries that were lost in a merge without being reported. The losing side had already dropped them from its log and
   * forgotten their publisher, so it could not list them in a `skip` entry.
   */
  readonly goneWithoutTrace = new Set<string>()
  /** Called when an entry appears at a position at which no log has had it. */
  onNewEntry: ((key: string) => void) | undefined

  constructor(accuse: Accuse) {
    this.#accuse = accuse
  }

  of(server: ServerProcess): ShadowLog {
    let log = this.#logs.get(server)
    if (log === undefined) {
      this.#logs.set(
        server,
        (log = {
          entries: [],
          indexByKey: new Map(),
          numbers: new Map(),
          beforeJumps: new Map(),
          applied: 0,
          dropped: 0,
          hasJustDropped: false,
          justCut: [],
        }),
      )
    }
    return log
  }

  has(server: ServerProcess, key: string): boolean {
    return this.of(server).indexByKey.has(key)
  }

  /** The key of the entry at this index in a log with this lineage, even if that log was truncated since. */
  keyAt(lineage: Lineage, index: number): string | undefined {
    return this.#written.get(`${epochAt(lineage, index)} ${index}`)?.key
  }

  writtenAt(epoch: string, index: number): ShadowEntry | undefined {
    return this.#written.get(`${epoch} ${index}`)
  }

  serverTurnEnded(server: ServerProcess, inspection: Inspection): void {
    const log = this.of(server)
    const { entries } = log
    const last = inspection.lastIndex
    if (log.justCut.length > 0) log.justCut = []
    if (
      last === entries.length &&
      (last === 0 || inspection.lineage.at(-1)![0] === entries[last - 1]!.epoch)
    ) {
      this.#noteApplied(server, log, inspection)
      return
    }
    // Find the common prefix of the server's log and its shadow by comparing epochs.
    let same = Math.min(entries.length, last)
    while (same > 0 && epochAt(inspection.lineage, same) !== entries[same - 1]!.epoch) same--
    if (same < log.applied) this.cutApplied += log.applied - same
    log.applied = Math.min(log.applied, same)
    this.#noteGone(log, same)
    log.justCut = entries.slice(same)
    this.#truncate(log, same)
    for (let index = same + 1; index <= last; index++) {
      const entry =
        inspection.entryAt(index) ?? this.#written.get(`${epochAt(inspection.lineage, index)} ${index}`)
      if (entry === undefined) this.#accuse('whole log', `${server.id} has no entry at ${index} of ${last}`)
      else this.#append(server, log, 'skips' in entry ? entry : shadowOf(entry), index)
    }
    this.#noteApplied(server, log, inspection)
  }

  #noteApplied(server: ServerProcess, log: ShadowLog, { applied, entryAt }: Inspection): void {
    if (applied > log.entries.length)
      this.#accuse('whole log', `${server.id} has applied ${applied} of ${log.entries.length}`)
    log.applied = applied
    const before = log.dropped
    while (log.dropped < applied && entryAt(log.dropped + 1) === undefined) log.dropped++
    log.hasJustDropped = log.dropped > before
  }

  /**
   * Records the already dropped entries after `end` whose publisher has expired, so that their loss cannot be reported.
   * Call before truncating the log to `end`.
   */
  #noteGone(log: ShadowLog, end: number): void {
    const forgotten = new Set<string>()
    for (; log.dropped > end; log.dropped--) {
      const { kind, key, publisher } = log.entries[log.dropped - 1]!
      if (forgotten.has(publisher)) this.goneWithoutTrace.add(key)
      if (kind === 'expire')
        for (const [other] of log.beforeJumps.get(log.dropped) ?? []) forgotten.add(other)
    }
  }

  #truncate(log: ShadowLog, end: number): void {
    while (log.entries.length > end) {
      for (const [other, before] of log.beforeJumps.get(log.entries.length) ?? [])
        log.numbers.set(other, before)
      log.beforeJumps.delete(log.entries.length)
      const { key, publisher, n } = log.entries.pop()!
      if (log.indexByKey.get(key) === log.entries.length + 1) log.indexByKey.delete(key)
      if (publisher !== '') log.numbers.set(publisher, n - 1)
    }
  }

  #append(server: ServerProcess, log: ShadowLog, entry: ShadowEntry, index: number): void {
    const { key, publisher, n, epoch, timestamp, skips, expires } = entry
    const before = log.entries.at(-1)
    if (before !== undefined && before.timestamp >= timestamp) {
      this.#accuse('timestamps rise', `${server.id}: ${timestamp} at ${index} follows ${before.timestamp}`)
    }
    if (publisher !== '') {
      const expected = (log.numbers.get(publisher) ?? 0) + 1
      if (n !== expected)
        this.#accuse(
          'no gap or duplicate in a log',
          `${server.id}: ${key} at ${index}, expected n ${expected}`,
        )
      log.numbers.set(publisher, n)
    }
    const jumps = skips.filter(([other, upTo]) => upTo > (log.numbers.get(other) ?? 0))
    if (jumps.length > 0) {
      log.beforeJumps.set(
        index,
        jumps.map(([other]) => [other, log.numbers.get(other) ?? 0] as const),
      )
    }
    for (const [other, upTo] of jumps) log.numbers.set(other, upTo)
    const forgotten = expires.filter(([other, last]) => log.numbers.get(other) === last)
    if (forgotten.length > 0) log.beforeJumps.set(index, forgotten)
    for (const [other] of forgotten) log.numbers.delete(other)
    this.forgotten += forgotten.length
    const place = `${epoch} ${index}`
    const known = this.#written.get(place)
    if (known === undefined && (entry.kind === 'policy' || entry.kind === 'purge'))
      this.policyChanges.push(entry)
    if (known === undefined) {
      if (entry.kind === 'policy') this.beforePolicies.push([...log.entries])
      if (entry.kind === 'access' || entry.kind === 'rule') this.accessChanges.push([index, entry])
      this.#written.set(place, entry)
      this.onNewEntry?.(key)
    } else if (known.key !== key || known.timestamp !== timestamp || known.topic !== entry.topic) {
      const here = `${key} ${timestamp} at ${place}`
      this.#accuse('one epoch, one entry', `${server.id}: ${here}, elsewhere ${known.key} ${known.timestamp}`)
    }
    log.entries.push(entry)
    if (log.indexByKey.has(key)) this.loggedAgain.add(key)
    else log.indexByKey.set(key, index)
  }
}

function shadowOf({ publisher, n, epoch, timestamp, kind, body, topic, retain }: LogEntry): ShadowEntry {
  const key = publisher === '' ? `marker ${epoch}` : entryKey(publisher, n)
  const marks = (): [string, number][] =>
    (jsonOf(body) as unknown[]).filter(Array.isArray) as [string, number][]
  const skips = kind === 'skip' ? marks() : []
  const expires = kind === 'expire' ? marks() : []
  const registers = kind === 'register' ? (jsonOf(body) as RegisterBody) : undefined
  const isActivity = kind === 'activity'
  return {
    key,
    epoch,
    timestamp,
    publisher,
    n,
    skips,
    expires,
    registers,
    kind,
    body,
    isActivity,
    topic,
    retain,
  }
}

/** All indexes of each entry, ascending. Only an entry that an expired publisher resent has more than one. */
export function positionsByKey(log: ShadowLog): Map<string, number[]> {
  const places = new Map<string, number[]>()
  log.entries.forEach(({ key }, k) => {
    const known = places.get(key)
    if (known === undefined) places.set(key, [k + 1])
    else known.push(k + 1)
  })
  return places
}

/** The keys that the `skip` entry at `index` declares lost. Empty for other kinds of entry. */
export function skippedKeys(log: ShadowLog, index: number): string[] {
  const keys: string[] = []
  for (const [publisher, upTo] of log.entries[index - 1]?.skips ?? []) {
    const before = log.beforeJumps.get(index)?.find(([other]) => other === publisher)?.[1] ?? upTo
    for (let n = before + 1; n <= upTo; n++) keys.push(entryKey(publisher, n))
  }
  return keys
}
