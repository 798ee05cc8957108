/**
 * Checks what the merge after a partition must not undo:
 * - A subscriber that got the will of a live connection sees that client connect again.
 * - A message that was published before a confirmed purge does not return.
 * - A user whom most servers have banned or deleted gets no later message into the log.
 *
 * A merge may discard a message only for the last two reasons.
 */
import { userOfLine, type AccountBody, type PurgeBody } from '@jwp/protocol'
import type { Observer } from '../observers.js'
import type { OperatorAnswer, ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'
import type { Fork } from './forks.js'
import { purgedUpTo } from './kept-messages.js'
import { entryKey, type ShadowLog } from './log-shadow.js'
import { jsonOf } from './read-bytes.js'
import { expiredApart } from './skips.js'
import { matchesTopic } from './topic-matching.js'

type Entry = ShadowLog['entries'][number]

type Change = Pick<Entry, 'body' | 'epoch' | 'key' | 'kind' | 'timestamp'>

interface Seen<What = Entry> {
  readonly entry: What
  readonly atMs: number
}

/** A change that is confirmed this shortly before the merge may be concurrent with it. */
const concurrentMs = 1_000

const revokes = (change: AccountBody): boolean =>
  change.does === 'delete' || (change.does === 'ban' && change.ban.isBanned)

export class MergeResults extends Checker implements Observer {
  /** Each entry as it was when a server first truncated it. */
  readonly #cut = new Map<string, Seen>()
  /** The entries that were in flight when the logs diverged, or that their client has resent on the other side. */
  readonly #onBothSides = new Set<string>()
  readonly #confirmed: Seen<Change>[] = []
  readonly #endedMs: number[] = []

  serverTurnEnded(server: ServerProcess): void {
    const { shadow } = this.run
    for (const entry of shadow.of(server).justCut) {
      const { key, epoch } = entry
      if (this.#cut.has(key)) continue
      this.#cut.set(key, { entry, atMs: this.world.elapsedMs })
      if (this.world.servers.some((other) => (finalOf(key, shadow.of(other))?.epoch ?? epoch) !== epoch))
        this.#onBothSides.add(key)
    }
  }

  serverEnded(): void {
    this.#endedMs.push(this.world.elapsedMs)
  }

  serverAnswersOperator(by: ServerProcess, { index }: OperatorAnswer): void {
    const logged = index === undefined ? undefined : by.core.inspect().entryAt(index)
    if (logged?.kind !== 'purge' && logged?.kind !== 'account') return
    const entry = { ...logged, key: entryKey(logged.publisher, logged.n) }
    this.#confirmed.push({ entry, atMs: this.world.elapsedMs })
  }

  /** @param skipped the entries that expired on the losing side of a long partition */
  judge(log: ShadowLog, skipped: ReadonlySet<string>): void {
    this.#judgeWills(log, skipped)
    // The cluster's ACLs screen what a wiped server has accepted, also if a partition puts that off until a later merge.
    const unrelated = this.run.forks.all.filter(({ first }) => first <= 1)
    const isScreened = ({ key }: Entry): boolean => unrelated.some(({ keys }) => keys.has(key))
    for (const fork of this.run.forks.all.filter(({ first }) => first > 1)) {
      const undone = [...fork.keys.keys()].flatMap((key) => this.#cut.get(key) ?? [])
      const mergedMs = undone.reduce((first, { atMs }) => Math.min(first, atMs), Infinity)
      const messages = undone.map(({ entry }) => entry).filter(({ isActivity }) => isActivity)
      for (const { entry, atMs } of this.#confirmed)
        if (atMs >= fork.fromMs && atMs + concurrentMs <= mergedMs) {
          if (entry.kind === 'purge') this.#judgePurge(entry, fork, messages, log)
          else this.#judgeBan(entry, fork, messages, log)
        }
      this.#judgeDiscarded(
        messages.filter((message) => !isScreened(message)),
        log,
      )
    }
  }

  #excuseFor(fork: Fork, key: string): string | undefined {
    if (this.#onBothSides.has(key)) return 'both sides had ordered it'
    const { all } = this.run.forks
    if (all.some((other) => other !== fork && other.fromMs <= fork.toMs && other.toMs >= fork.fromMs))
      return 'the log had more than two branches'
    const hasEnded = this.#endedMs.some((atMs) => Math.abs(atMs - fork.toMs) <= 2 * concurrentMs)
    return hasEnded ? 'a server ended during the merge' : undefined
  }

  #judgePurge(purge: Change, fork: Fork, messages: readonly Entry[], log: ShadowLog): void {
    const guarantee = 'a merge returns no purged message'
    const { filter, before } = jsonOf(purge.body) as PurgeBody
    // A purge can die with its side.
    if (!log.indexByKey.has(purge.key) && purgedUpTo(log.entries, filter) < before) return
    for (const { key, topic, timestamp } of messages) {
      if (timestamp > before || !matchesTopic(filter, topic)) continue
      if (!this.run.coverage.of(guarantee, 'messages').checksUnless(this.#excuseFor(fork, key))) continue
      const final = finalOf(key, log)
      if (final !== undefined && final.topic === topic && final.timestamp > before)
        this.accuse(guarantee, `${key} on ${topic} is back after the purge of ${filter}`)
    }
  }

  #judgeBan(ban: Change, fork: Fork, messages: readonly Entry[], log: ShadowLog): void {
    const guarantee = 'a merge delivers nothing that followed a ban'
    const change = jsonOf(ban.body) as AccountBody
    const { username } = change
    if (!revokes(change) || this.#mayBeLifted(change, fork, log)) return
    const hasWon = finalOf(ban.key, log)?.epoch === ban.epoch
    const hosts = new Set([...fork.servers].map(({ host }) => host))
    if (!hasWon && 2 * hosts.size <= new Set(this.world.servers.map(({ host }) => host)).size) return
    const surviving = log.entries.slice(fork.first - 1, fork.last).filter(({ key }) => !fork.keys.has(key))
    for (const { key, body, topic, timestamp, isActivity } of hasWon ? messages : surviving) {
      if (!isActivity || timestamp <= ban.timestamp || this.#userOf(body) !== username) continue
      if (!this.run.coverage.of(guarantee, 'messages').checksUnless(this.#excuseFor(fork, key))) continue
      const final = finalOf(key, log)
      if (final?.isActivity === true && final.topic === topic && final.timestamp > ban.timestamp)
        this.accuse(guarantee, `${key} is in the log after the ${change.does} of ${username}`)
    }
  }

  /** Whether the user was unbanned, or the name registered again, since the logs diverged. */
  #mayBeLifted({ username, does }: AccountBody, fork: Fork, { entries }: ShadowLog): boolean {
    const since = [...entries.slice(fork.first - 1), ...[...this.#cut.values()].map(({ entry }) => entry)]
    return since.some(({ kind, body, registers }) => {
      if (does === 'delete') return registers?.username === username
      const other = kind === 'account' ? (jsonOf(body) as AccountBody) : undefined
      return other?.username === username && other.does === 'ban' && !other.ban.isBanned
    })
  }

  #judgeDiscarded(messages: readonly Entry[], log: ShadowLog): void {
    const guarantee = 'a merge discards only purged and forbidden messages'
    const all = [...log.entries, ...[...this.#cut.values()].map(({ entry }) => entry)]
    const changes = all.filter(({ kind }) => kind === 'purge' || kind === 'account')
    const isRevoked = ({ body, timestamp }: Entry): boolean =>
      changes.some((each) => {
        const change = each.kind === 'account' ? (jsonOf(each.body) as AccountBody) : undefined
        return change?.username === this.#userOf(body) && revokes(change) && each.timestamp < timestamp
      })
    this.run.coverage.of(guarantee, 'messages').check(messages.length)
    for (const message of messages) {
      const { key, topic, timestamp } = message
      const final = finalOf(key, log)
      // The other side has refused the client's resend, and had logged a no-op for it before the merge.
      if (this.#onBothSides.has(key)) continue
      if (final === undefined || (final.isActivity && final.topic === topic)) continue
      if (timestamp > purgedUpTo(changes, topic ?? '$broadcast') && !isRevoked(message))
        this.accuse(guarantee, `${key} on ${topic} has become ${final.topic ?? final.kind}`)
    }
  }

  #judgeWills(log: ShadowLog, skipped: ReadonlySet<string>): void {
    const guarantee = 'a client whose will was published connects again'
    const { mqttClients, platform } = this.world
    for (const { plan, connections, isAlive } of mqttClients)
      for (const { will, endedBy } of plan.willText === undefined && isAlive ? connections : []) {
        const reader = mqttClients.find(({ inbound }) => inbound.arrived.some(({ text }) => text === will))
        if (reader === undefined || (endedBy !== undefined && endedBy !== 'cluster')) continue
        const isWill = ({ isActivity, body }: Entry): boolean =>
          isActivity && new RegExp(`${will}\\b`).test(platform.decodeUtf8(body))
        const copy = [...this.#cut.values()].find(({ entry }) => isWill(entry))?.entry
        const excuse = log.entries.some(isWill)
          ? undefined
          : copy === undefined
            ? 'every server with the will ended'
            : skipped.has(copy.key)
              ? expiredApart
              : this.#excuseFor(this.run.forks.holding(copy.key) ?? this.run.forks.all[0]!, copy.key)
        if (this.run.coverage.of(guarantee, 'wills').checksUnless(excuse) && endedBy === undefined)
          this.accuse(guarantee, `${reader.plan.name} got the ${will}, whose connection is still open`)
      }
  }

  #userOf(body: Uint8Array): string {
    return userOfLine(body, this.world.platform)
  }
}

const finalOf = (key: string, { entries, indexByKey }: ShadowLog): Entry | undefined =>
  entries[(indexByKey.get(key) ?? 0) - 1]
