/**
 * The servers that have dropped out of the tree without shutting down.
 *
 * A neighbour notes the loss, and the note spreads with the membership reports. As in SWIM, a server that is alive
 * refutes a note about itself with a higher version. So a server that has only changed its parent is soon cleared.
 */
import type { ServerMessageOf, ServerName, ServerStatus } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Child } from './child.js'
import type { Children } from './children.js'
import type { Deadpool } from './deadpool.js'
import type { RoleKeeper } from './role.js'
import type { ChildJoined, ParentFound, TreeListener } from './tree-listener.js'

type MemberState = NonNullable<ServerMessageOf<'REPORT'>['states']>[number]

/** At equal versions, the state that comes later in this list wins. */
const memberStates: readonly MemberState['state'][] = ['present', 'lost', 'left']
/** Limits the states in one report. Peers reject more than 1,024. */
const maxMemberStates = 128
/** A state that looks expired is still passed on for this long, since its time is by another server's clock. */
const gossipMs = 10_000

export interface LostServersNeeds extends Pick<Shared, 'options' | 'self' | 'time'> {
  readonly role: Pick<RoleKeeper, 'now'>
  readonly children: Pick<Children, 'sample' | 'subtreeOf'>
  readonly deadpool: Pick<Deadpool, 'members' | 'path'>
  /** Spreads the states. */
  readonly membership: { changed(isUrgent: boolean): void }
}

export class LostServers implements TreeListener {
  readonly #states = new Map<ServerName, MemberState>()
  readonly #heardMs = new WeakMap<MemberState, number>()

  constructor(private readonly needs: LostServersNeeds) {}

  get status(): NonNullable<ServerStatus['lost']> {
    const { nowMs } = this.needs.time
    return this.#current()
      .filter(({ state }) => state === 'lost')
      .map(({ name, atMs }) => ({ name, agoMs: Math.max(0, nowMs - atMs) }))
  }

  isLost(name: ServerName): boolean {
    return this.#states.get(name)?.state === 'lost'
  }

  /** When the server was lost, if it has not returned since. Unlike the reports, this does not expire. */
  lostAtMs(name: ServerName): number | undefined {
    return this.isLost(name) ? this.#states.get(name)!.atMs : undefined
  }

  /** Whether this process has heard that the server was lost, has left or has returned. */
  knows(name: ServerName): boolean {
    return this.#states.has(name)
  }

  /**
   * The known server states, as a field of the membership messages REPORT (to the parent) and SOME (to the children).
   */
  forReport(): { readonly states?: readonly MemberState[] } {
    const states = this.#current()
    return states.length === 0 ? {} : { states }
  }

  learned(states: readonly MemberState[] = []): void {
    for (const heard of states) {
      const known = this.#states.get(heard.name)
      if (known !== undefined && (heard.version - known.version || rankOf(heard) - rankOf(known)) <= 0)
        continue
      this.#keep(heard)
      if (heard.name === this.needs.self.address.name) this.#returned(heard.name)
    }
  }

  /** A neighbour has sent LEAVE. One that stops because of a failure counts as lost. */
  leaves(name: ServerName | undefined, { hasFailed }: ServerMessageOf<'LEAVE'>): void {
    if (name !== undefined) this.#note(name, hasFailed === true ? 'lost' : 'left')
  }

  /** Marks the child and its subtree as lost, since they may have failed together. */
  childLost(child: Child): void {
    this.#lost(child.address.name)
    for (const { name } of this.needs.children.subtreeOf(child).members) this.#lost(name)
  }

  childJoined({ child }: ChildJoined): void {
    this.#returned(child.address.name)
  }

  parentFound({ answer }: ParentFound): void {
    for (const { address } of answer.path) this.#returned(address.name)
  }

  parentLost(): void {
    const { role, deadpool } = this.needs
    if (role.now.name === 'child' && deadpool.path[0] !== undefined) this.#lost(deadpool.path[0].address.name)
  }

  /**
   * Marks all known servers outside our own subtree as lost, since they may have failed with the old root. Must run
   * before `Deadpool` forgets the old tree.
   */
  becameRoot(): void {
    const { deadpool, children } = this.needs
    const below = new Set(children.sample().map(({ name }) => name))
    for (const { name } of [...deadpool.path.map(({ address }) => address), ...deadpool.members])
      if (!below.has(name)) this.#lost(name)
  }

  #lost(name: ServerName): void {
    if ((this.#states.get(name)?.state ?? 'present') === 'present') this.#note(name, 'lost')
  }

  #returned(name: ServerName): void {
    if ((this.#states.get(name)?.state ?? 'present') !== 'present') this.#note(name, 'present')
  }

  #note(name: ServerName, state: MemberState['state']): void {
    const version = (this.#states.get(name)?.version ?? 0) + 1
    this.#keep({ name, state, version, atMs: this.needs.time.nowMs })
  }

  #keep(state: MemberState): void {
    if (this.needs.options.timing.lostForMs === undefined) return
    this.#states.set(state.name, state)
    this.#heardMs.set(state, this.needs.time.nowMs)
    if (this.#states.size > maxMemberStates) {
      const kept = new Set(this.#current())
      for (const [name, each] of this.#states) if (!kept.has(each)) this.#states.delete(name)
    }
    this.needs.membership.changed(state.state === 'lost')
  }

  /** The unexpired reports of whether servers are lost, newest first, in the same order at every server. */
  #current(): MemberState[] {
    return [...this.#states.values()]
      .filter((state) => this.#isCurrent(state))
      .sort((a, b) => b.atMs - a.atMs || (a.name < b.name ? -1 : 1))
      .slice(0, maxMemberStates)
  }

  #isCurrent(state: MemberState): boolean {
    const { lostForMs = 0 } = this.needs.options.timing
    const { nowMs } = this.needs.time
    return nowMs - state.atMs < lostForMs || nowMs - this.#heardMs.get(state)! < Math.min(gossipMs, lostForMs)
  }
}

const rankOf = ({ state }: MemberState): number => memberStates.indexOf(state)
