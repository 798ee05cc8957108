/**
 * Checks that acknowledged messages survive, even if their client dies and cannot resend them:
 * - `held`: while the publisher's server or its parent at that time lives, so that no single crash loses them;
 * - `logged`: while the root, one of its in-sync children or the publisher's server at that time lives;
 * - `everywhere`: while any server lives that was attached then.
 *
 * When one of these servers stops, the servers that have the message in their logs replace it. In strict mode, all
 * acknowledged messages survive. A server that restarts with its disk counts as alive, so it must persist a message
 * before acknowledging it.
 */
import { commonPrefix, type AckLevel, type ClientId, type ServerCommand } from '@jwp/protocol'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'
import { livesOn } from './durability-witnesses.js'
import { entryKey, type ShadowLog } from './log-shadow.js'
import { expiredApart } from './skips.js'

interface Acknowledged {
  readonly key: string
  readonly level: AckLevel
  readonly atMs: number
  readonly by: ServerProcess
  /** The guarantee applies if one of these servers survives the run. */
  witnesses: readonly ServerProcess[]
  /** Servers that had persisted the message. The guarantee also applies if one of them restarts with its disk. */
  readonly writers: readonly ServerProcess[]
}

export class AcknowledgedSurvive extends Checker implements Observer {
  readonly #publishers = new Map<ServerProcess, Map<ClientId, string>>()
  readonly #told = new Map<string, number>()
  readonly #all: Acknowledged[] = []
  #hasAnyEnded = false
  checked = 0
  notPromised = 0

  serverEnded(ended: ServerProcess): void {
    this.#hasAnyEnded = true
    const alive = this.world.alive()
    for (const each of this.#all)
      if (each.witnesses.includes(ended))
        each.witnesses = alive.filter(
          (server) => each.witnesses.includes(server) || this.run.shadow.has(server, each.key),
        )
  }

  serverTells(server: ServerProcess, client: ClientId, command: ServerCommand): void {
    if (command.command === 'LOGIN_SUCCESS' && command.publisher !== undefined) {
      let publishers = this.#publishers.get(server)
      if (publishers === undefined) this.#publishers.set(server, (publishers = new Map<ClientId, string>()))
      publishers.set(client, command.publisher)
    } else if (command.command === 'ACTIVITY_ACK') {
      const publisher = this.#publishers.get(server)?.get(client)
      if (publisher !== undefined) this.#acknowledge(server, publisher, command.id, command.level)
    }
  }

  /** @param skipped the entries that expired on the losing side of a long partition */
  judge({ indexByKey }: ShadowLog, skipped: ReadonlySet<string>): void {
    for (const { key, level, atMs, by, witnesses, writers } of this.#all) {
      const hasCopy =
        (this.world.plan.minInSync !== undefined && this.run.precondition.promise() === 'holds') ||
        writers.some(livesOn) ||
        witnesses.some(({ isAlive }) => isAlive)
      const excuse = skipped.has(key) ? expiredApart : hasCopy ? undefined : 'every server with a copy ended'
      if (
        !this.run.coverage.of(`a message acknowledged as ${level} survives`, 'messages').checksUnless(excuse)
      ) {
        this.notPromised++
        continue
      }
      this.checked++
      if (!indexByKey.has(key)) {
        this.accuse(
          `${level} messages survive`,
          `${key}, acknowledged by ${by.id} at ${Math.round(atMs)} ms, is lost`,
        )
      }
    }
  }

  #acknowledge(by: ServerProcess, publisher: string, id: number, level: AckLevel): void {
    const told = this.#told.get(publisher) ?? 0
    const atMs = this.world.elapsedMs
    const witnesses =
      level === 'everywhere'
        ? this.run.witnesses.attached(by)
        : level === 'logged'
          ? this.run.witnesses.inSync(by)
          : this.run.witnesses.holders(by)
    const writers = this.run.witnesses.writers(by, level)
    for (let n = told + 1; n <= id; n++) {
      this.#all.push({ key: entryKey(publisher, n), level, atMs, by, witnesses, writers })
    }
    this.#told.set(publisher, Math.max(told, id))
    if (level === 'logged' && !this.#hasAnyEnded) this.#checkCopies(by, entryKey(publisher, id))
  }

  /** Until the first server dies, every in-sync server must have a message that is acknowledged as `logged`. */
  #checkCopies(by: ServerProcess, key: string): void {
    const { plan, elapsedMs } = this.world
    if (plan.faults.some((fault) => fault.atMs <= elapsedMs && ('forMs' in fault || 'downMs' in fault)))
      return
    if (!this.#isOnItsRootsBranch(by)) return
    for (const witness of this.run.witnesses.inSync(by)) {
      // The checker's copy of a server's log is updated only after each event-loop turn, so also look in the server's
      // own log.
      if (this.run.shadow.has(witness, key) || hasNow(witness, key)) continue
      this.accuse(
        'logged means replicated',
        `${key} was acknowledged by ${by.id} before ${witness.id} had it`,
      )
    }
  }

  /**
   * Whether everything that the server has applied is also in its root's log. That is false during a merge, while it
   * still has entries from the losing side that it must resend.
   */
  #isOnItsRootsBranch(by: ServerProcess): boolean {
    const root = this.run.witnesses.rootOf(by)
    const { lineage, applied } = by.core.inspect()
    return root === undefined || commonPrefix(lineage, root.core.inspect().lineage) >= applied
  }
}

function hasNow(server: ServerProcess, key: string): boolean {
  const { lastIndex, entryAt } = server.core.inspect()
  for (let index = lastIndex; index > 0; index--) {
    const entry = entryAt(index)
    if (entry === undefined) return false
    if (entryKey(entry.publisher, entry.n) === key) return true
  }
  return false
}
