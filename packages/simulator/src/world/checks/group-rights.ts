/** A server gives jobs only to members that its ACLs admit, and refuses no others. */
import { verdictOf, type ClientId, type ServerCommand } from '@jwp/protocol'
import { harmlessRule } from '../faults/group-rule-fault.js'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'
import { asciiOf } from './read-bytes.js'

export class GroupRights extends Checker implements Observer {
  serverTells(server: ServerProcess, _client: ClientId, command: ServerCommand): void {
    if (command.command === 'CONSUMING') this.#mustAdmit(server, 'confirmed a member')
    if (
      command.command === 'CONSUME_FAILED' &&
      command.code === 'forbidden' &&
      excludingRuleAt(server) === undefined
    )
      this.accuse('permitted members are admitted', `${server.id} said: ${command.info}`)
  }

  serverDelivers(server: ServerProcess, _client: ClientId, [first]: readonly Uint8Array[]): void {
    if (
      this.world.workers.length > 0 &&
      first !== undefined &&
      asciiOf(first.subarray(0, 32)).includes('"JOBS"')
    )
      this.#mustAdmit(server, 'delivered jobs')
  }

  #mustAdmit(server: ServerProcess, what: string): void {
    const bar = excludingRuleAt(server)
    if (bar !== undefined)
      this.accuse('members need permission for the whole group', `${server.id} ${what} despite ${bar}`)
  }
}

/** The filter of a rule in force that excludes the workers. A world with workers has only the rules of `groupRules`. */
function excludingRuleAt({ core }: ServerProcess): string | undefined {
  return core
    .inspect()
    .access()
    .find((row) => verdictOf(row) !== 'default' && row.filter !== harmlessRule.filter)?.filter
}
