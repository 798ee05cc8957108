/** This server's role in the tree. A transition that `roleTransitions` does not list is a bug, and throws. */
import type { Epoch, LinkId, ServerId } from '@jwp/protocol'

export type Role =
  /** Only the root sequences entries, in the term with this epoch. */
  | { readonly name: 'root'; readonly epoch: Epoch; readonly sinceMs: number }
  | { readonly name: 'child'; readonly parentLink: LinkId; readonly parentId: ServerId }
  /** Detached, and searching for a parent. */
  | { readonly name: 'orphan' }

export type RoleName = Role['name']

export type RoleEvent =
  /** Starts a parent search: at startup, after losing the parent, or on stepping down as root. */
  | 'search'
  /** A parent has accepted this server. */
  | 'attach'
  /** This server becomes root in a new term. */
  | 'found'

/** A server starts as an orphan. A root has no parent to lose, so it becomes one only by stepping down. */
export const roleTransitions: Readonly<Record<RoleName, Readonly<Partial<Record<RoleEvent, RoleName>>>>> = {
  orphan: { search: 'orphan', attach: 'child', found: 'root' },
  child: { search: 'orphan' },
  root: { attach: 'child', search: 'orphan' },
}

/**
 * A server that is shutting down keeps its role, and may still attach, until its entries are replicated. It must not
 * become root: the others treat it as dead and elect another, which would yield two roots.
 */
export const forbiddenWhileLeaving: readonly RoleEvent[] = ['found']

export class RoleKeeper {
  #now: Role = { name: 'orphan' }
  #isLeaving = false
  #isDrainRequested = false
  /** This server's disk has exceeded `--disk-timeout`, and has not recovered. */
  isDiskStalled = false

  get now(): Role {
    return this.#now
  }

  get isRoot(): boolean {
    return this.#now.name === 'root'
  }

  get isOrphan(): boolean {
    return this.#now.name === 'orphan'
  }

  get isLeaving(): boolean {
    return this.#isLeaving
  }

  /** A draining server gives up its clients, its children and the root role. */
  get isDraining(): boolean {
    return this.#isDrainRequested || this.isDiskStalled
  }

  /** An operator has asked for the drain. */
  get isDrainRequested(): boolean {
    return this.#isDrainRequested
  }

  get parentLink(): LinkId | undefined {
    return this.#now.name === 'child' ? this.#now.parentLink : undefined
  }

  /** When this server became root, by its own clock; 0 if it is not root. */
  get rootSinceMs(): number {
    return this.#now.name === 'root' ? this.#now.sinceMs : 0
  }

  allows(event: RoleEvent): boolean {
    if (this.#isLeaving && forbiddenWhileLeaving.includes(event)) return false
    return roleTransitions[this.#now.name][event] !== undefined
  }

  search(): void {
    this.#move('search', { name: 'orphan' })
  }

  attach(parentLink: LinkId, parentId: ServerId): void {
    this.#move('attach', { name: 'child', parentLink, parentId })
  }

  found(epoch: Epoch, sinceMs: number): void {
    this.#move('found', { name: 'root', epoch, sinceMs })
  }

  /** Begins a graceful shutdown, in any role. Irreversible. */
  leave(): void {
    this.#isLeaving = true
  }

  /** An operator starts or cancels draining. */
  drain(isOn: boolean): void {
    this.#isDrainRequested = isOn
  }

  #move(event: RoleEvent, to: Role): void {
    if (!this.allows(event) || roleTransitions[this.#now.name][event] !== to.name) {
      const leaving = this.#isLeaving ? ' that leaves' : ''
      throw new Error(`a ${this.#now.name}${leaving} cannot ${event} and become a ${to.name}`)
    }
    this.#now = to
  }
}
