/**
 * Checks room presence. Once the cluster is idle, every watcher and server lists exactly the live members, with their
 * last states. Unless the log forked, a member that reconnects within its grace period is never seen to leave. No state
 * is stored after a later update by the same member was acknowledged.
 */
import { memberTopicOf } from '@jwp/protocol/internal'
import type { Inspection } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import type { Occupant, OccupantState } from '../processes/occupant.js'
import type { World } from '../world.js'
import { Checker } from './checker.js'
import { jsonOf } from './read-bytes.js'

/** The minimum grace period for a room member whose server is lost. */
const failoverGraceMs = 5_000

export class RoomPresence extends Checker implements Observer {
  /** Leaves that watchers saw, and reconnects that they must not have noticed. */
  readonly judged = { leaves: 0, reconnects: 0 }
  readonly #stored: {
    readonly atMs: number
    readonly name: string
    readonly what: string
    readonly isOutdated: boolean
  }[] = []
  /** The version of each room member's state, by topic, as of the highest index that any server has applied. */
  readonly #versions = new Map<string, number | undefined>()
  #applied = 0

  serverTurnEnded(_server: ServerProcess, { applied, retained }: Inspection): void {
    if (applied <= this.#applied) return
    this.#applied = applied
    for (const { id, confirmed, plan } of this.world.occupants)
      for (const room of id === undefined ? [] : plan.rooms) {
        const topic = memberTopicOf(room, id!)
        const line = retained(topic)
        const version =
          line && (jsonOf(line) as { activity: { state: OccupantState } }).activity.state.version
        if (version !== undefined && version !== this.#versions.get(topic))
          this.#stored.push({
            atMs: this.world.elapsedMs,
            name: plan.name,
            what: `state ${version} of ${plan.name} in ${room}`,
            isOutdated: version < (confirmed.get(room) ?? 0),
          })
        this.#versions.set(topic, version)
      }
  }

  judge(): void {
    const { occupants } = this.world
    const why = whyRoomsAreWrong(this.world)
    if (why !== undefined) this.accuse('rooms have exactly their living members', why)
    this.#judgeStates()
    for (const watcher of occupants) this.#judgeLeaves(watcher)
  }

  #judgeStates(): void {
    const guarantee = "a room member's earlier state does not return"
    const counter = this.run.coverage.of(guarantee, 'states')
    for (const { atMs, name, what, isOutdated } of this.#stored)
      if (counter.checksUnless(this.#forkExcuse(atMs, name)) && isOutdated)
        this.accuse(guarantee, `${what} at ${Math.round(atMs)} ms`)
  }

  #judgeLeaves({ absences, leavesSeen, plan }: Occupant): void {
    const guarantee = 'a member that stays is not seen to leave'
    const counter = this.run.coverage.of(guarantee, 'leaves')
    this.judged.reconnects += absences.length
    this.judged.leaves += leavesSeen.length
    for (const { atMs, room, state } of leavesSeen) {
      const member = this.world.occupants.find((each) => each.plan.name === state.name)!
      const elapsedMs = this.elapsedAt(atMs)
      const excuse = mayHaveLeft(member, atMs)
        ? 'the member was away for its grace period, or had a new session'
        : this.#forkExcuse(elapsedMs, plan.name, state.name)
      if (counter.checksUnless(excuse) && atMs < (member.endedMs.get(state.stay) ?? Infinity))
        this.accuse(guarantee, `${plan.name} saw ${state.name} leave ${room} at ${Math.round(elapsedMs)} ms`)
    }
  }

  /**
   * Exempts these clients if one was served from a diverged log branch that still exists or ended within the last grace
   * period.
   */
  #forkExcuse(atMs: number, ...names: readonly string[]): string | undefined {
    const forks = this.run.forks.seenBy(...names)
    return forks.find(({ fromMs, toMs }) => atMs >= fromMs && atMs <= toMs + failoverGraceMs)?.excuse
  }
}

/** Whether the member had to begin a new session, or was offline for longer than its grace period. */
const mayHaveLeft = ({ ids, absences, plan }: Occupant, atMs: number): boolean =>
  ids.size > 1 ||
  absences
    .filter(({ backMs }) => atMs - backMs < 2 * failoverGraceMs)
    .some(
      ({ heardMs, offlineMs, backMs }) =>
        Math.min(backMs, atMs) - offlineMs >= plan.graceMs ||
        Math.min(backMs, atMs) - heardMs >= failoverGraceMs,
    )

/** Describes the first wrong room membership, or returns undefined if all are correct. */
export function whyRoomsAreWrong({ occupants, servers }: World): string | undefined {
  const textOf = (members: Iterable<readonly [unknown, unknown]>): string =>
    Array.from(members, (member) => JSON.stringify(member))
      .sort()
      .join(' ')
  for (const { plan, isAlive, seen, openCalls, complaints, ids, id, wanted } of occupants) {
    if (complaints.length > 0) return `${plan.name} was refused: ${complaints[0]}`
    if (isAlive && openCalls.size > 0) return `${plan.name} has ${openCalls.size} calls without an answer`
    for (const room of plan.rooms) {
      const members = occupants.filter((each) => each.wanted.has(room))
      const expected = textOf(members.map((each) => [each.id, each.wanted.get(room)]))
      const shown = seen.has(room) ? textOf(seen.get(room)!) : 'nothing yet'
      if (isAlive && shown !== expected) return `${plan.name} sees ${shown} in ${room}, not ${expected}`
      for (const server of servers.filter((each) => each.isAlive))
        for (const own of ids) {
          const isStored = server.core.inspect().retained(memberTopicOf(room, own)) !== undefined
          if (isStored !== (own === id && wanted.has(room)))
            return `${server.id} ${isStored ? 'has' : 'lacks'} ${plan.name} in ${room}`
        }
    }
  }
  return undefined
}
