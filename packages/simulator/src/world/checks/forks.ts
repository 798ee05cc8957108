/**
 * Finds forks: branches of the log that some server applied, but that the cluster later abandoned.
 *
 * A bug can cause a fork too, so a fork alone does not relax any check. It does so only if it arose while the injected
 * faults had suspended the guarantee of total order (`order-precondition.ts`). Even then, only the branch's messages
 * and the clients served from it are exempt.
 */
import type { ClientId, LogIndex } from '@jwp/protocol'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import type { World } from '../world.js'
import type { LogShadow, ShadowLog } from './log-shadow.js'
import type { OrderPrecondition } from './order-precondition.js'

interface ForksNeeds {
  readonly world: () => World
  readonly shadow: LogShadow
  readonly precondition: OrderPrecondition
}

/**
 * A branch of the log that diverged and was abandoned, under faults that permit this. Times count from the start of the
 * simulation run.
 */
export interface Fork {
  readonly excuse: string
  /** The first index at which the abandoned log branch differs from the log that the cluster ended up with. */
  readonly first: LogIndex
  /** The index that the surviving log had reached when the last server left the abandoned branch. */
  last: LogIndex
  /**
   * The key of the last entry before the logs diverged. The disruption may have begun as early as that entry, since the
   * cluster may have been unable to commit from then until `fromMs`.
   */
  readonly commonKey: string | undefined
  readonly fromMs: number
  toMs: number
  /**
   * The keys of the abandoned log branch's entries, with their indexes in it. A merge appends these entries to the
   * surviving log, unless they are lost.
   */
  readonly keys: Map<string, LogIndex>
  /** By publisher, the last sequence number that a `skip` entry of the abandoned log branch reported as lost. */
  readonly skipped: Map<string, number>
  /** The servers that applied any entry of the abandoned log branch. */
  readonly servers: Set<ServerProcess>
}

export interface Position {
  readonly epoch: string | undefined
  readonly index: LogIndex
}

interface AppliedEntry extends Position {
  readonly key: string
  readonly skips: ShadowLog['entries'][number]['skips']
  readonly previous: AppliedEntry | undefined
  /** When a server first applied this entry. */
  readonly appliedMs: number
  /** The last time at which this entry was the newest that some server had applied. */
  newestUntilMs: number
  /** The servers at which this was the newest applied entry at some time. */
  readonly newestAt: ServerProcess[]
}

const idOf = ({ epoch, index }: Position): string => `${epoch} ${index}`

/**
 * Tracks diverging branches of the log. Must follow `LogShadow` in the list of observers. Call `resolve` before any
 * query.
 */
export class Forks implements Observer {
  readonly all: Fork[] = []
  /** All applied entries by position, each inserted after its predecessor. */
  readonly #applied = new Map<string, AppliedEntry>()
  readonly #newest = new Map<ServerProcess, AppliedEntry | undefined>()
  /**
   * Records which log branches each client was served from. By client host and epoch, it holds the last entry that a
   * server had applied when it sent something to that client.
   */
  readonly #served = new Map<string, Map<string | undefined, AppliedEntry>>()
  readonly #servedInTurn = new Set<string>()
  readonly #forkOf = new Map<AppliedEntry | undefined, Fork>()

  constructor(private readonly run: ForksNeeds) {}

  serverTells(server: ServerProcess, client: ClientId): void {
    this.#servedInTurn.add(server.peerOfClient(client))
  }

  serverDelivers(server: ServerProcess, client: ClientId): void {
    this.serverTells(server, client)
  }

  serverTurnEnded(server: ServerProcess): void {
    const log = this.run.shadow.of(server)
    const before = this.#newest.get(server)
    if (before !== undefined) before.newestUntilMs = this.run.world().elapsedMs
    const isUnchanged = before?.index === log.applied && before.epoch === log.entries[log.applied - 1]?.epoch
    const newest = isUnchanged ? before : this.#record(log)
    if (!isUnchanged) newest?.newestAt.push(server)
    this.#newest.set(server, newest)
    if (this.#servedInTurn.size === 0) return
    for (const host of this.#servedInTurn) {
      this.#serve(host, before)
      this.#serve(host, newest)
    }
    this.#servedInTurn.clear()
  }

  /** Compares all applied entries with the final log. */
  resolve({ entries }: ShadowLog): void {
    const final = entries.map(({ epoch }, k) => this.#applied.get(idOf({ epoch, index: k + 1 }))!)
    const isFinal = (entry: AppliedEntry | undefined): boolean =>
      entry === undefined || final[entry.index - 1] === entry
    for (const entry of this.#applied.values()) {
      if (isFinal(entry)) continue
      const fork = isFinal(entry.previous)
        ? this.#open(entry, final[entry.index - 1])
        : this.#forkOf.get(entry.previous)
      if (fork === undefined) continue
      this.#forkOf.set(entry, fork)
      fork.keys.set(entry.key, Math.min(entry.index, fork.keys.get(entry.key) ?? Infinity))
      for (const [publisher, upTo] of entry.skips) fork.skipped.set(publisher, upTo)
      for (const server of entry.newestAt) fork.servers.add(server)
      fork.toMs = Math.max(fork.toMs, entry.newestUntilMs)
    }
    for (const fork of this.all)
      fork.last = final.findLastIndex(({ appliedMs }) => appliedMs <= fork.toMs) + 1
  }

  /** The abandoned log branch that contains this epoch and index, if any. */
  at(position: Position): Fork | undefined {
    return this.#forkOf.get(this.#applied.get(idOf(position)))
  }

  /** An abandoned log branch that contains the entry with this key, if any. */
  holding(key: string): Fork | undefined {
    return this.all.find(({ keys }) => keys.has(key))
  }

  /** An abandoned log branch that existed at some time in this period, if any. */
  during(fromMs: number, toMs: number): Fork | undefined {
    return this.all.find((fork) => fork.fromMs <= toMs && fork.toMs >= fromMs)
  }

  /** The abandoned log branches that a server was following when it sent something to one of these clients. */
  seenBy(...hosts: readonly string[]): Fork[] {
    const served = hosts.flatMap((host) => [...(this.#served.get(host)?.values() ?? [])])
    return this.all.filter((fork) => served.some((entry) => this.#forkOf.get(entry) === fork))
  }

  #open(abandoned: AppliedEntry, rival: AppliedEntry = abandoned): Fork | undefined {
    const fromMs = Math.min(abandoned.appliedMs, rival.appliedMs)
    const toMs = Math.max(abandoned.appliedMs, rival.appliedMs)
    const { index } = abandoned
    const excuse = this.run.precondition.excuseForFork(index, fromMs, toMs)
    if (excuse === undefined) return undefined
    const fork = {
      excuse,
      first: index,
      last: index,
      commonKey: abandoned.previous?.key,
      fromMs,
      toMs,
      keys: new Map<string, LogIndex>(),
      skipped: new Map<string, number>(),
      servers: new Set<ServerProcess>(),
    }
    this.all.push(fork)
    return fork
  }

  /** Returns the newest applied entry of this log. */
  #record({ entries, applied }: ShadowLog): AppliedEntry | undefined {
    const nowMs = this.run.world().elapsedMs
    const end = Math.min(applied, entries.length)
    let previous: AppliedEntry | undefined
    for (let index = end; index > 0 && previous === undefined; index--)
      previous = this.#applied.get(idOf({ epoch: entries[index - 1]!.epoch, index }))
    for (let index = (previous?.index ?? 0) + 1; index <= end; index++) {
      const { epoch, key, skips } = entries[index - 1]!
      previous = { epoch, index, key, skips, previous, appliedMs: nowMs, newestUntilMs: nowMs, newestAt: [] }
      this.#applied.set(idOf(previous), previous)
    }
    return previous
  }

  #serve(host: string, entry: AppliedEntry | undefined): void {
    if (entry === undefined) return
    let served = this.#served.get(host)
    if (served === undefined) this.#served.set(host, (served = new Map<string | undefined, AppliedEntry>()))
    if (entry.index > (served.get(entry.epoch)?.index ?? 0)) served.set(entry.epoch, entry)
  }
}

/**
 * If the entry was logged while the log had diverged, on either the abandoned or the surviving branch, returns why the
 * guarantees do not apply to it. `index` is its index in the final log.
 */
export function excuseOnEitherSide(forks: readonly Fork[], key: string, index = 0): string | undefined {
  return forks.find(({ keys, first, last }) => keys.has(key) || (index >= first && index <= last))?.excuse
}

/**
 * With three sides, one merge can report a message as lost although a later merge finds it. A client that has read on
 * from the first merge has newer messages of that publisher, and discards it.
 * @param forks the abandoned log branches that the client has read
 * @param received the keys of the client's messages
 */
export function excuseForSkipped(
  forks: readonly Fork[],
  { publisher, n }: { readonly publisher: string; readonly n: number },
  received: { has(key: string): boolean },
): string | undefined {
  const isPassed = ({ skipped }: Fork): boolean => {
    const upTo = skipped.get(publisher) ?? 0
    return n <= upTo && received.has(`${publisher}:${upTo + 1}`)
  }
  return forks.some(isPassed) ? 'an earlier merge had reported it as lost' : undefined
}
