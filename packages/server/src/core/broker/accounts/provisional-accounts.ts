/**
 * Cache of accounts seen in LOGIN_ALLOWED that are not in the local log yet. They are kept apart from the directory,
 * which depends only on the log and takes precedence. A provisional account can admit a user sooner, but never rejects
 * one.
 */
import type { RegisterBody } from '@jwp/protocol'

/** An account takes at most about 300 bytes. An evicted account is looked up again. */
const maxAccounts = 1_024

export class ProvisionalAccounts {
  /** The cached accounts by user name, oldest first. */
  readonly #accounts = new Map<string, RegisterBody>()

  get size(): number {
    return this.#accounts.size
  }

  find(username: string): RegisterBody | undefined {
    return this.#accounts.get(username)
  }

  add(account: RegisterBody): void {
    const { username } = account
    this.#accounts.delete(username)
    this.#accounts.set(username, account)
    if (this.#accounts.size <= maxAccounts) return
    const [oldest] = this.#accounts.keys()
    this.#accounts.delete(oldest!)
  }

  /**
   * Call when the log has, or should have, assigned the name to an account.
   * @returns whether the account was cached
   */
  drop(username: string): boolean {
    return this.#accounts.delete(username)
  }

  dropKnown(isKnown: (username: string) => boolean): void {
    for (const username of this.#accounts.keys()) if (isKnown(username)) this.#accounts.delete(username)
  }
}
