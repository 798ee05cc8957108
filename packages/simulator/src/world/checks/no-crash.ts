/**
 * Checks that no core throws, exits unexpectedly or refuses a valid peer, and that servers follow the client protocol.
 */
import { oldLevel } from '../faults/upgrade-fault.js'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'

export class NoCrash extends Checker implements Observer {
  readonly watchesTopics = true

  serverThrew(server: ServerProcess, error: unknown): void {
    const text =
      error instanceof Error
        ? (error.stack ?? error.message).split('\n').slice(0, 5).join(' | ')
        : String(error)
    this.accuse('cores never throw', `${server.id}: ${text}`)
  }

  serverEnded(server: ServerProcess): void {
    const { id, stop, endInfo, options } = server
    if (stop === undefined || stop.exitCode === 0) return
    const isExpected =
      (options.disk?.isFull === true && stop.exitCode === 1) ||
      // `foreign-versions.ts` checks exits for a version mismatch.
      stop.code === 'version' ||
      (options.newestLevel === oldLevel && stop.code === 'outdated') ||
      (stop.code === 'outdated' && this.#hasRisenApart(server))
    if (!isExpected) this.accuse('no server gives up', `${id} ${endInfo}`)
  }

  /**
   * Whether the feature level rose on this server's side of a partition, while its configured parent's side has old
   * servers.
   */
  #hasRisenApart({ host }: ServerProcess): boolean {
    return (
      this.world.alive().some(({ options }) => options.newestLevel === oldLevel) &&
      this.world.servers.some((each) => each.host === host && each.core.inspect().levels().now > oldLevel)
    )
  }

  clientGotAgain(client: ClientProcess, key: string): void {
    if (!this.run.shadow.loggedAgain.has(key))
      this.clientComplains(client, `${key} twice in one connection, or out of order`)
  }

  /**
   * A client abandons its session when the servers lack messages that were already logged. That requires all copies to
   * be lost or partitioned away, so it is a violation while total order is guaranteed.
   */
  clientLostSession({ options }: ClientProcess): void {
    if (this.run.precondition.promise() === 'holds')
      this.accuse('a session can be resumed', `${options.name} had to begin a new one`)
  }

  clientComplains(client: ClientProcess, info: string): void {
    this.accuse('servers follow the client protocol', `${client.options.name}: ${info}`)
  }
}
