/**
 * The secret that we log in with. While another one is asked for (PASSWD) and its answer is lost with a server, either may
 * count: the next logins tell.
 */
import { anonymous, type RefusalCode } from '@jwp/protocol'
import type { ClientOptions } from './options.js'
import type { Outbox } from './outbox.js'
import type { Fields } from './server-lines.js'

export interface OwnSecretNeeds {
  readonly options: Pick<ClientOptions, 'secret' | 'username'>
  readonly outbox: Pick<Outbox, 'push' | 'send'>
  readonly isOnline: () => boolean
}

export class OwnSecret {
  readonly #needs: OwnSecretNeeds
  #now: string | undefined
  /** The caller waits for this one, and has told the old one. */
  #asked: { readonly old: string; readonly new: string } | undefined
  /** It may count instead of the other one. */
  #spare: string | undefined
  #ticket: string | undefined

  constructor(needs: OwnSecretNeeds) {
    this.#needs = needs
    this.#now = needs.options.secret
  }

  /** For the next login. */
  get now(): string | undefined {
    return this.#now
  }

  /** For the next login. It stays in memory: with a stolen verifier it would make guessing the secret cheap. */
  get ticket(): string | undefined {
    return this.#ticket
  }

  /** LOGIN_SUCCESS or PASSWD_SUCCESS. An older server issues none, and the one that we have stays valid. */
  takeTicket({ ticket }: Fields): void {
    if (typeof ticket === 'string') this.#ticket = ticket
  }

  change(old: string, secret: string): void {
    if (this.#needs.options.username === anonymous) return this.#fail('anonymous has no password', false)
    if (this.#asked !== undefined) return this.#fail('another password change is in progress', false)
    this.#asked = { old, new: secret }
    if (this.#needs.isOnline()) this.#ask()
  }

  /** A server has let us in. */
  loggedIn(): void {
    this.#spare = undefined
    if (this.#asked === undefined) return
    if (this.#now === this.#asked.new) this.changed()
    else this.#ask()
  }

  changed(fields: Fields = {}): void {
    this.takeTicket(fields)
    if (this.#asked === undefined) return
    this.#now = this.#asked.new
    this.#end(undefined)
  }

  refused(info: string, code?: RefusalCode): void {
    if (this.#asked === undefined) return
    const isUndecided = code === 'outcome-unknown'
    if (isUndecided) this.#spare = this.#asked.new
    this.#end({ info, mayHaveHappened: isUndecided })
  }

  /** The server does not know a command. PASSWD is the only one that no feature announces. */
  unsupported(info: string): void {
    this.refused(`the secret was not changed: this server does not support PASSWD (${info})`)
  }

  /** We may not log in, or no longer. True: with another secret we may. */
  hasAnother(): boolean {
    const other = this.#spare ?? this.#asked?.new
    if (other === undefined || other === this.#now) return false
    this.#spare = undefined
    this.#now = other
    return true
  }

  /** The connection is over. */
  stop(info: string): void {
    if (this.#asked !== undefined) this.#end({ info, mayHaveHappened: true })
  }

  isOver(): void {
    this.#fail('the connection is closed', false)
  }

  #ask(): void {
    const { old, new: newSecret } = this.#asked!
    this.#needs.outbox.send({ command: 'PASSWD', secret: old, newSecret })
  }

  #end(failure: { readonly info: string; readonly mayHaveHappened: boolean } | undefined): void {
    this.#asked = undefined
    this.#needs.outbox.push({ type: 'secret-answered', failure })
  }

  #fail(info: string, mayHaveHappened: boolean): void {
    this.#needs.outbox.push({ type: 'secret-answered', failure: { info, mayHaveHappened } })
  }
}
