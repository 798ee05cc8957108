/**
 * A deliberately naive reference model of accounts: it keeps every account entry of a log, and scans them on each
 * query.
 */
import { jsonOf } from './read-bytes.js'

type Mark = readonly [publisher: string, n: number]

/** The placeholder account id ("outside" in hex) in log entries that ban a username rather than one account. */
const nameBanAccount = '6f757473696465'

interface AccountChange {
  readonly username: string
  readonly account: string
  readonly does: 'ban' | 'secret' | 'delete' | 'kick'
  readonly ban?: { readonly isBanned: boolean }
  readonly secret?: { readonly salt: string; readonly verifier: string; readonly isOperators: boolean }
  readonly knows?: readonly Mark[]
  readonly first?: Mark
}

interface Registered {
  readonly username: string
  readonly salt: string
  readonly verifier: string
  readonly account?: string
  readonly after?: readonly string[]
}

export interface ModelAccount {
  readonly account: string
  readonly salt: string
  readonly verifier: string
  readonly isBanned: boolean
}

interface Entry {
  readonly kind: string
  readonly publisher: string
  readonly n: number
  readonly body: Uint8Array
}

export class AccountModel {
  /** The verifiers of all passwords in the log, current or not. */
  readonly verifiers = new Set<string>()
  readonly #owners = new Map<string, Registered>()
  readonly #deleted = new Set<string>()
  readonly #changes: (AccountChange & { readonly mark: Mark })[] = []

  /** @returns the username, if this entry removed or replaced its owner */
  apply({ kind, publisher, n, body }: Entry): string | undefined {
    if (kind !== 'register' && kind !== 'account') return undefined
    const parsed = jsonOf(body) as AccountChange & Registered
    const { username } = parsed
    const verifier = kind === 'register' ? parsed.verifier : parsed.secret?.verifier
    if (verifier !== undefined) this.verifiers.add(verifier)
    const before = this.#ownerOf(username)
    if (kind === 'account') {
      if (parsed.does === 'delete') this.#deleted.add(`${username} ${parsed.account}`)
      else this.#changes.push({ ...parsed, mark: parsed.first ?? [publisher, n] })
      return before !== undefined && this.#ownerOf(username) === undefined ? username : undefined
    }
    for (const account of parsed.after ?? []) this.#deleted.add(`${username} ${account}`)
    if (this.#ownerOf(username) !== undefined || this.isDeleted(username, parsed.account ?? parsed.salt))
      return undefined
    this.#owners.set(username, parsed)
    return this.#hadOthers(username) ? username : undefined
  }

  isDeleted(username: string, account: string): boolean {
    return this.#deleted.has(`${username} ${account}`)
  }

  /** Whether the name's account was deleted, and the name has not been registered again. */
  isFree(username: string): boolean {
    return this.#ownerOf(username) === undefined && this.#hadOthers(username)
  }

  find(username: string): ModelAccount | undefined {
    const owner = this.#ownerOf(username)
    if (owner === undefined) return undefined
    const account = owner.account ?? owner.salt
    const secrets = this.#changesInEffect(username, account, 'secret').map(({ secret }) => secret!)
    const { salt, verifier } = secrets.findLast(({ isOperators }) => isOperators) ?? secrets.at(-1) ?? owner
    return { account, salt, verifier, isBanned: this.isBanned(username) }
  }

  /** Whether the name or its current account is banned. */
  isBanned(username: string): boolean {
    const owner = this.#ownerOf(username)
    return [nameBanAccount, ...(owner === undefined ? [] : [owner.account ?? owner.salt])].some((account) =>
      this.#changesInEffect(username, account, 'ban').some(({ ban }) => ban!.isBanned),
    )
  }

  /** The changes still in effect. A change is superseded by a later one whose author had seen it. */
  #changesInEffect(username: string, account: string, does: AccountChange['does']): readonly AccountChange[] {
    const about = this.#changes.filter(
      (change) => change.username === username && change.account === account && change.does === does,
    )
    return about.filter(
      ({ mark: [publisher, n] }, k) =>
        !about.some(({ knows = [] }) => knows.some(([by, last]) => by === publisher && last >= n)) &&
        // Several servers may have logged the same change again.
        about.findIndex(({ mark }) => mark[0] === publisher && mark[1] === n) === k,
    )
  }

  #ownerOf(username: string): Registered | undefined {
    const owner = this.#owners.get(username)
    return owner === undefined || this.isDeleted(username, owner.account ?? owner.salt) ? undefined : owner
  }

  #hadOthers(username: string): boolean {
    return [...this.#deleted].some((key) => key.startsWith(`${username} `))
  }
}
