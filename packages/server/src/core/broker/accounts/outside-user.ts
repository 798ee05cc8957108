/** A user whose account is kept elsewhere, as the log knows it: no registration tells of it, but a ban may. */
import { banOf } from '@jwp/protocol'
import type { Amendments } from './amendments.js'
import type { User } from './directory.js'

/** What the account of each such name is known by: "outside" in hex. Salts, which name the others, are longer. */
export const outsideAccount = '6f757473696465'

export type AccountOwner = Pick<User, 'account' | 'ban' | 'username'>

export function outsideUser(username: string, amendments: Pick<Amendments, 'rowOf'>): AccountOwner {
  const key = { username, account: outsideAccount }
  return { ...key, ban: banOf(amendments.rowOf(key)) }
}

export const keptElsewhere = (username: string): string => `the account of ${username} is kept elsewhere`
