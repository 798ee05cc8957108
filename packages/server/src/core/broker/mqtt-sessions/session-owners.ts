/** Which account a session belongs to. Its key is a hash, so that the next owner of a name inherits nothing. */
import type { Platform } from '@jwp/protocol'
import { hasOutsideUsers, outsideAccount } from '../accounts/outside-user.js'
import { maxShownId } from '../common/connection-change.js'
import type { TableParts } from './parts.js'
import type { SessionRow } from './rows.js'

export const sessionKeyOf = (
  platform: Pick<Platform, 'sha256Hex'>,
  { username, account }: { readonly username: string; readonly account?: string | undefined },
  clientId: string,
): string =>
  platform
    .sha256Hex(JSON.stringify([username, account, clientId]))
    .slice(-32)
    .replaceAll('/', '_')

export class SessionOwners {
  /** The former accounts that a row is known not to belong to, to save the hashes. */
  readonly #checked = new WeakMap<SessionRow, string>()

  constructor(
    private readonly needs: Pick<TableParts, 'amendments' | 'directory' | 'options' | 'platform'>,
  ) {}

  /**
   * No client can resume it, since its account was deleted or replaced. It must match such an account: after a merge, a
   * session can be logged before the registration of its own.
   */
  isAbandoned(key: string, row: SessionRow): boolean {
    const { directory, platform } = this.needs
    const { username, clientId } = row
    const former = this.#formerAccountsOf(username)
    if (former.length === 0) return false
    if (clientId.length >= maxShownId && directory.isFree(username)) return true
    if (this.#checked.get(row) === former.join()) return false
    if (former.some((account) => sessionKeyOf(platform, { username, account }, clientId) === key)) return true
    this.#checked.set(row, former.join())
    return false
  }

  /** `jwp users add` replaces the external account of a name. */
  #formerAccountsOf(username: string): readonly string[] {
    const { amendments, directory, options } = this.needs
    const deleted = amendments.deletedOf(username)
    const isReplaced =
      hasOutsideUsers(options) && (directory.find(username)?.account ?? outsideAccount) !== outsideAccount
    return isReplaced ? [...deleted, outsideAccount] : deleted
  }
}
