/**
 * An externally authenticated user as the log knows it: not registered, but possibly banned. Such a ban is on the name,
 * and applies to all of its accounts.
 */
import { banOf, type AccountKey, type BanWord } from '@jwp/protocol'
import type { Amendments } from './amendments.js'
import type { CoreOptions } from '../../base/options.js'

/** The account id of all external users: "outside" in hex. Other accounts use their salts, which are longer. */
export const externalAccountId = '6f757473696465'

/** Whether users can log in without an account in the log: through a provider, or by certificate. */
export const hasExternalUsers = (options: Pick<CoreOptions, 'limits' | 'outsideAccounts'>): boolean =>
  options.outsideAccounts === true || options.limits.clientCa !== undefined

export interface AccountOwner extends AccountKey {
  readonly ban: BanWord | undefined
}

export function externalUser(username: string, amendments: Pick<Amendments, 'rowOf'>): AccountOwner {
  const key = { username, account: externalAccountId }
  return { ...key, ban: banOf(amendments.rowOf(key)) }
}

export const keptElsewhere = (username: string): string => `the account of ${username} is kept elsewhere`
