/**
 * Checks that a username belongs to the account whose registration comes first in the final log, at whichever server it
 * was made. A user that loses the name must get an error message. Violations are labelled F3.
 */
import type { RegisterBody } from '@jwp/protocol'
import type { Observer } from '../observers.js'
import type { AccountHolder } from '../processes/account-holder.js'
import { Checker } from './checker.js'

export class Accounts extends Checker implements Observer {
  readonly #owners = new Map<string, Set<AccountHolder>>()
  /** Users that lost a name after they were told that it is registered. */
  readonly lost: { readonly host: string; readonly what: string }[] = []

  accountOwned(client: AccountHolder): void {
    const username = client.options.username!
    const owners = this.#owners.get(username) ?? new Set()
    this.#owners.set(username, owners.add(client))
  }

  accountLost(client: AccountHolder, info: string): void {
    const username = client.options.username!
    this.#owners.get(username)?.delete(client)
    this.lost.push({ host: client.options.name, what: `${client.options.name} lost ${username}: ${info}` })
    if (!info.includes(username))
      this.accuse('F3 the loser of a name gets an error', `${client.options.name}: "${info}"`)
  }

  /** Names that more than one client believes it owns. */
  claimedTwice(): string[] {
    const twice: string[] = []
    for (const [username, owners] of this.#owners) {
      const living = [...owners].filter((client) => client.isAlive).map((client) => client.options.name)
      if (living.length > 1) twice.push(`${username}: ${living.join(', ')}`)
    }
    return twice
  }

  /** Call after the cluster has converged, with the complete final log. */
  judge(
    log: readonly { readonly registers: RegisterBody | undefined }[],
    sha256Hex: (text: string) => string,
  ): void {
    // A client may lose a name that it had registered only if it was served from a diverged log, since the other side
    // could then register the same name.
    for (const { host, what } of this.lost)
      if (this.run.forks.seenBy(host).length === 0) this.accuse('I3 one order', what)
    const winners = new Map<string, RegisterBody>()
    for (const { registers } of log)
      if (registers !== undefined && !winners.has(registers.username))
        winners.set(registers.username, registers)
    for (const [username, owners] of this.#owners) {
      const winner = winners.get(username)
      for (const client of owners) {
        if (!client.isAlive) continue
        const isFirst =
          winner !== undefined && sha256Hex(`${winner.salt} ${client.secret}`) === winner.verifier
        if (!isFirst)
          this.accuse(
            'F3 the first in the log has the name',
            `${client.options.name} believes to own ${username}, but ${winner === undefined ? 'no user' : 'another user'} is registered`,
          )
      }
    }
  }
}
