/**
 * Decides when a server of a cluster without `--strict` promotes itself, as an operator would. There are two cases in
 * which no member can become root, and none can still be committing:
 *
 * - All members have ended, and none had a disk. Only the record's file can tell, from the locks beside it. What only
 *   the members had is lost.
 * - The record is lost, and every member confirms that it has no root. Nothing is lost.
 *
 * The server with the longest log goes ahead, once all that are running have answered.
 */
import { serverNameOf, type Position } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Candidate } from '../election/poll.js'
import { isBetterPosition } from '../election/position.js'
import type { Children } from '../tree/children.js'
import type { Arbiter } from './arbiter.js'

export interface RecoveryNeeds extends Pick<Shared, 'self'> {
  readonly children: Pick<Children, 'sample'>
  readonly arbiter: Pick<Arbiter, 'isLost' | 'record' | 'shown' | 'state'>
}

export class Recovery {
  constructor(private readonly needs: RecoveryNeeds) {}

  get isNeeded(): boolean {
    const { arbiter } = this.needs
    if (arbiter.state.home === undefined) return false
    return arbiter.isLost || arbiter.shown?.haveMembersEnded === true
  }

  /** Why this server must still wait, or undefined if it may promote itself. */
  whyWait(candidates: readonly Candidate[], own: Position): string | undefined {
    const { arbiter } = this.needs
    const cause = arbiter.isLost ? 'the record is lost' : 'all members have ended'
    const awaited = arbiter.isLost ? this.#missingMembers(candidates) : []
    for (const { key, answer, isConnected } of candidates) {
      if (answer.is === 'busy' || (isConnected && (answer.is === 'dialling' || answer.is === 'silent')))
        awaited.push(key)
      if (answer.is !== 'orphan' || answer.position.recordVersion === 0) continue
      if (answer.position.mayClaim === true || isBetterPosition(answer.position, own))
        return `${cause}, and ${serverNameOf(answer.position.id)} has a better position`
    }
    if (awaited.length === 0) return undefined
    const names = [...new Set(awaited)].join(', ')
    return `${cause}: waiting for ${names}; if that is in vain, run "jwp promote NAME --accept-loss"`
  }

  /** A server that does not have the newest list of members waits for every server that it knows. */
  #missingMembers(candidates: readonly Candidate[]): string[] {
    const { arbiter, children, self } = this.needs
    const present = new Set<string>([self.address, ...children.sample()].map(({ name }) => name))
    const absent: string[] = []
    for (const { address, answer } of candidates) {
      if (answer.is === 'orphan') present.add(address.name).add(serverNameOf(answer.position.id))
      else if (answer.is === 'useless' && answer.why === 'cycle') present.add(address.name)
      else absent.push(address.name)
    }
    const { record, state } = arbiter
    const members = record?.version === state.version ? record.members.map(serverNameOf) : absent
    return members.filter((name) => !present.has(name))
  }
}
