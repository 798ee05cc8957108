/**
 * The password used for logins. If the answer to a password change (PASSWD) is lost in a failover, either password may
 * be valid, and the next logins find out which.
 */
import { anonymous, type RefusalCode } from '@jwp/protocol'
import type { ClientOptions } from '../common/options.js'
import type { Outbox } from '../common/outbox.js'
import type { Fields } from '../common/server-lines.js'

export interface OwnSecretNeeds {
  readonly options: Pick<ClientOptions, 'secret' | 'username'>
  readonly outbox: Pick<Outbox, 'push' | 'send'>
  readonly isOnline: () => boolean
}

export class OwnSecret {
  readonly #needs: OwnSecretNeeds
  #current: string | undefined
  /** The password change in progress. */
  #pendingChange: { readonly old: string; readonly new: string } | undefined
  /** The new password of a change whose outcome is unknown. It is tried if the current one is rejected. */
  #fallback: string | undefined
  #ticket: string | undefined
  /** What the program's password function has returned for the current login, and for the last successful one. */
  #fetched: string | undefined
  #accepted: string | undefined

  constructor(needs: OwnSecretNeeds) {
    this.#needs = needs
    this.#current = needs.options.secret
  }

  /** The password for the next login. */
  get now(): string | undefined {
    return this.#current
  }

  /** Whether the current login has a password from the program's function that has not worked before. */
  get isNew(): boolean {
    return this.#current === undefined && this.#fetched !== this.#accepted
  }

  fetched(secret: string): void {
    this.#fetched = secret
  }

  /**
   * The ticket for the next login. It is never persisted: together with a stolen verifier, it would make guessing the
   * password cheap.
   */
  get ticket(): string | undefined {
    return this.#ticket
  }

  /** Stores the ticket from LOGIN_SUCCESS or PASSWD_SUCCESS, if it has one. */
  takeTicket({ ticket }: Fields): void {
    if (typeof ticket === 'string') this.#ticket = ticket
  }

  change(old: string, secret: string): void {
    if (this.#needs.options.username === anonymous) return this.#fail('anonymous has no password', false)
    if (this.#pendingChange !== undefined) return this.#fail('another password change is in progress', false)
    this.#pendingChange = { old, new: secret }
    if (this.#needs.isOnline()) this.#sendChange()
  }

  /** Completes or resends a pending password change after a successful login. */
  loggedIn(): void {
    this.#accepted = this.#fetched
    this.#fallback = undefined
    if (this.#pendingChange === undefined) return
    if (this.#current === this.#pendingChange.new) this.changed()
    else this.#sendChange()
  }

  changed(fields: Fields = {}): void {
    this.takeTicket(fields)
    if (this.#pendingChange === undefined) return
    this.#current = this.#pendingChange.new
    this.#end(undefined)
  }

  refused(info: string, code?: RefusalCode): void {
    if (this.#pendingChange === undefined) return
    const isUndecided = code === 'outcome-unknown'
    if (isUndecided) this.#fallback = this.#pendingChange.new
    this.#end({ info, mayHaveHappened: isUndecided })
  }

  /** After a rejected login, switches to the other possible password. Returns false if there is none. */
  hasAnother(): boolean {
    const other = this.#fallback ?? this.#pendingChange?.new
    if (other === undefined || other === this.#current) return false
    this.#fallback = undefined
    this.#current = other
    return true
  }

  /** Fails a pending password change because the client has stopped. */
  stop(info: string): void {
    if (this.#pendingChange !== undefined) this.#end({ info, mayHaveHappened: true })
  }

  isOver(): void {
    this.#fail('the connection is closed', false)
  }

  #sendChange(): void {
    const { old, new: newSecret } = this.#pendingChange!
    this.#needs.outbox.send({ command: 'PASSWD', secret: old, newSecret })
  }

  #end(failure: { readonly info: string; readonly mayHaveHappened: boolean } | undefined): void {
    this.#pendingChange = undefined
    this.#needs.outbox.push({ type: 'secret-answered', failure })
  }

  #fail(info: string, mayHaveHappened: boolean): void {
    this.#needs.outbox.push({ type: 'secret-answered', failure: { info, mayHaveHappened } })
  }
}
