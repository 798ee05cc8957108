/** Checks that a logged-in user is still valid, since the account may have changed on any server. */
import { anonymous, refusal, type Refusal } from '@jwp/protocol'
import type { Member } from '../common/client-state.js'
import type { Amendments } from './amendments.js'
import type { Directory, User } from './directory.js'
import { externalAccountId } from './external-user.js'

export interface MemberRightsNeeds {
  readonly directory: Pick<Directory, 'banOf' | 'find'>
  readonly amendments: Pick<Amendments, 'rowOf'>
}

export class MemberRights {
  constructor(private readonly needs: MemberRightsNeeds) {}

  /** The refusal to send to the user, or undefined if the login is still valid. */
  whyNot({ username, account, verifier }: Member): Refusal | undefined {
    if (username === anonymous || account === undefined) return undefined
    const { directory, amendments } = this.needs
    const owner = directory.find(username)
    const ban = directory.banOf(username)
    const ifBanned = ban && banned({ username, ban })
    if (account === externalAccountId && (owner === undefined || owner.account === account)) return ifBanned
    if (owner?.account !== account) {
      if (amendments.rowOf({ username, account })?.isDeleted === true)
        return refusal('account-deleted', `${username} was deleted`)
      // If the name has no account here, its registration has not reached this server yet.
      return owner === undefined ? ifBanned : nameTaken(username)
    }
    if (ifBanned !== undefined) return ifBanned
    // A login by certificate does not depend on the password.
    if (verifier === undefined) return undefined
    return owner.verifier === verifier
      ? undefined
      : refusal('password-changed', `the secret of ${username} was changed`)
  }
}

export const nameTaken = (username: string): Refusal =>
  refusal('name-taken', `${username} is already registered with the system`)

export function banned({ username, ban }: Pick<User, 'username' | 'ban'>): Refusal {
  const why = ban?.why
  return refusal('banned', `${username} is banned${why === undefined ? '' : `: ${why}`}`)
}
