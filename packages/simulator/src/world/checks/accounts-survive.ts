/**
 * Checks that a confirmed registration is as durable as a `logged` message: it survives while the root, one of its
 * in-sync children or the confirming server stays alive or restarts with its disk (docs/reference/partitions.md). Also
 * checks that no user is rejected as unregistered while a server in the same tree knows the account.
 */
import type { ClientId, ServerCommand } from '@jwp/protocol'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'
import { livesOn } from './durability-witnesses.js'
import type { ShadowLog } from './log-shadow.js'

interface Registered {
  readonly username: string
  readonly by: ServerProcess
  readonly atMs: number
  readonly witnesses: readonly ServerProcess[]
  readonly writers: readonly ServerProcess[]
}

/** A registration that a server has applied, with its log index and time. */
interface Known {
  readonly username: string
  readonly index: number
  readonly sinceMs: number
}

/** The longest that a server takes to consult the other servers about a login. */
const decidedWithinMs = 10_000

export class AccountsSurvive extends Checker implements Observer {
  readonly #all: Registered[] = []
  readonly #known = new Map<ServerProcess, { upTo: number; names: Known[] }>()

  serverTurnEnded(server: ServerProcess): void {
    const { entries, applied } = this.run.shadow.of(server)
    const known = this.#known.get(server) ?? { upTo: 0, names: [] }
    this.#known.set(server, known)
    if (applied < known.upTo) known.names = known.names.filter(({ index }) => index <= applied)
    for (let index = known.upTo + 1; index <= applied; index++) {
      const username = entries[index - 1]!.registers?.username
      if (username !== undefined) known.names.push({ username, index, sinceMs: this.world.elapsedMs })
    }
    known.upTo = applied
  }

  serverTells(by: ServerProcess, client: ClientId, command: ServerCommand): void {
    if (command.command === 'REGISTER_SUCCESS') {
      const username = by.usernameOf(client)
      if (this.#mayBeDeleted(username)) return
      const atMs = this.world.elapsedMs
      const witnesses = this.run.witnesses.inSync(by)
      this.#all.push({ username, by, atMs, witnesses, writers: this.run.witnesses.writers(by, 'logged') })
    } else if (command.command === 'LOGIN_FAILED' && command.code === 'not-registered') {
      const username = by.usernameOf(client)
      if (!this.#mayBeDeleted(username)) this.#denied(by, username)
    }
  }

  /**
   * Accounts that can be deleted are checked in `changed-accounts.ts`. In a closed cluster, only strangers register, and
   * `closed-cluster.ts` checks that their accounts do not survive.
   */
  #mayBeDeleted(username: string): boolean {
    if (this.world.plan.servers.some(({ isClosed }) => isClosed === true)) return true
    return this.world.members.some((member) => member.username === username)
  }

  /** Call after the cluster has converged, with the complete final log. */
  judge(log: ShadowLog): void {
    const names = namesIn(log, log.entries.length)
    for (const { username, by, atMs, witnesses, writers } of this.#all) {
      const isPromised = writers.some(livesOn) || witnesses.some((server) => server.isAlive)
      const counter = this.run.coverage.of('a confirmed registration survives', 'registrations')
      if (
        counter.checksUnless(isPromised ? undefined : 'every server with a copy ended') &&
        !names.has(username)
      )
        this.accuse(
          'accounts survive',
          `${username}, registered by ${by.id} at ${Math.round(atMs)} ms, is lost`,
        )
    }
  }

  /** Checks a rejected login. Ignores registrations that reached the tree while the login was being decided. */
  #denied(by: ServerProcess, username: string): void {
    const beforeMs = this.world.elapsedMs - decidedWithinMs
    for (const server of this.run.witnesses.attached(by)) {
      const names = this.#known.get(server)?.names ?? []
      if (names.some((known) => known.username === username && known.sinceMs < beforeMs))
        this.accuse('registered users are admitted', `${by.id} denies ${username}, whom ${server.id} knows`)
    }
  }
}

function namesIn({ entries }: ShadowLog, end: number): Set<string> {
  const names = new Set<string>()
  for (const { registers } of entries.slice(0, end))
    if (registers !== undefined) names.add(registers.username)
  return names
}
