/**
 * The servers to contact when the parent fails: all ancestors (nearest first), the root's possible successors, and
 * other known servers. With a single fallback, two adjacent failures would strand a subtree.
 */
import { sameEndpoint, type Address, type Ancestor } from '@jwp/protocol'
import type { Effects } from '../../base/outbox.js'
import type { Shared } from '../../base/shared.js'
import { endpointKey } from '../links/endpoint-key.js'
import type { TreeShape } from '../links/timers.js'
import type { Children } from './children.js'
import { Contacts } from './contacts.js'
import type { ParentFound, TreeListener } from './tree-listener.js'

/** Store these contacts for the next start, newest first. Writes may be coalesced, since only the last counts. */
export interface ContactsEffect {
  readonly type: 'remember-contacts'
  readonly contacts: readonly Address[]
}

export interface DeadpoolNeeds extends Pick<Shared, 'options' | 'self'> {
  readonly outbox: Effects<ContactsEffect>
  readonly children: Pick<Children, 'sample' | 'treeSize'>
}

export class Deadpool implements TreeListener, TreeShape {
  #path: readonly Ancestor[] = []
  #heirs: readonly Ancestor[] = []
  #members: readonly Address[] = []
  readonly #contacts: Contacts
  /**
   * Contacts from the previous run. Without a data folder they may belong to another cluster, so they are polled only
   * when the configured parent is gone. If none is configured, they are asked only whether they know this server.
   */
  #remembered: readonly Address[]
  #isAskingRemembered = false

  constructor(private readonly needs: DeadpoolNeeds) {
    const { contacts, remote, disk } = needs.options
    const isSameCluster = disk !== undefined
    this.#contacts = new Contacts(isSameCluster ? contacts : [], remote)
    this.#remembered = isSameCluster ? [] : contacts
  }

  /** The ancestors, from the parent to the root. Empty for a root. An orphan keeps its last path. */
  get path(): readonly Ancestor[] {
    return this.#path
  }

  /** The root's in-sync children, in order of succession. */
  get heirs(): readonly Ancestor[] {
    return this.#heirs
  }

  /** A sample of the whole tree, received from the parent. */
  get members(): readonly Address[] {
    return this.#members
  }

  depth(): number {
    return this.#path.length
  }

  size(): number {
    return Math.max(this.needs.children.treeSize(), this.#members.length)
  }

  parentFound({ answer: { path, succession, contacts } }: ParentFound): void {
    this.#path = path
    this.#heirs = succession
    this.heardOf(contacts)
    this.met(path.map((ancestor) => ancestor.address))
  }

  pathChanged(path: readonly Ancestor[], heirs: readonly Ancestor[]): void {
    this.#path = path
    this.#heirs = heirs
    this.met(path.map((ancestor) => ancestor.address))
  }

  becameRoot(): void {
    this.heardOf([...this.#path, ...this.#heirs].map((ancestor) => ancestor.address))
    this.#path = []
    this.#heirs = []
  }

  membersAre(members: readonly Address[]): void {
    this.#members = members
  }

  /** The known servers, newest first. */
  get contacts(): readonly Address[] {
    return this.#contacts.all()
  }

  /**
   * Records addresses that are known to be current, because those servers are in our tree or have contacted us. They
   * replace stored addresses.
   */
  met(addresses: readonly Address[]): void {
    this.#note(addresses, (address) => this.#contacts.met(address))
  }

  /** Second-hand addresses, which may be stale. */
  heardOf(addresses: readonly Address[]): void {
    this.#note(addresses, (address) => this.#contacts.heardOf(address))
  }

  /** Updates an existing contact for a server that contacted us from outside the tree. */
  renewed(address: Address): void {
    this.#note([address], (known) => this.#contacts.renewed(known))
  }

  /** The server rejected this secret. */
  refused(address: Address): void {
    this.#contacts.refused(address)
  }

  /** Whether there are server addresses from before the restart that are not being polled yet. */
  get hasRemembered(): boolean {
    return this.#remembered.length > 0
  }

  get isAskingRemembered(): boolean {
    return this.#isAskingRemembered
  }

  /** Polls the server addresses from before the restart, without making them contacts. */
  askRemembered(): void {
    this.#isAskingRemembered = this.hasRemembered
  }

  /** Whether this server would contact that one, if it were looking for a parent or for other trees. */
  knows(address: Address): boolean {
    return [...this.candidates(), ...this.#members].some((known) => sameEndpoint(known, address))
  }

  /** Adds the server addresses from before the restart to those that are polled. Returns their number. */
  recall(): number {
    const { length } = this.#remembered
    const remembered = this.#remembered
    this.#remembered = []
    this.heardOf(remembered)
    return length
  }

  /** Discards the server addresses from before the restart, which are irrelevant once this server is in a cluster. */
  forgetRemembered(): void {
    this.#remembered = []
    this.#isAskingRemembered = false
  }

  /**
   * The servers to ask when searching for a parent, without duplicates: ancestors, the root's successors, the
   * configured parent and peers, and other known servers, except this server's descendants.
   */
  candidates(): Address[] {
    const remote = this.needs.options.remote
    const all = [
      ...this.#path.map((ancestor) => ancestor.address),
      ...this.#heirs.map((heir) => heir.address),
      ...(remote === undefined ? [] : [remote]),
      ...(this.needs.options.peers ?? []),
      ...this.contacts,
      ...(this.#isAskingRemembered ? this.#remembered : []),
    ]
    const mine = this.needs.children.sample()
    const isMine = (address: Address): boolean =>
      mine.some((member) => member.name === address.name || sameEndpoint(member, address))
    const variants = new Map<string, Address[]>()
    for (const address of all) {
      if (this.#isSelf(address) || isMine(address)) continue
      const key = endpointKey(address)
      const known = variants.get(key)
      if (known === undefined) variants.set(key, [address])
      else if (!known.some(({ secret }) => secret === address.secret)) known.push(address)
    }
    return [...variants.values()].map((known) => this.#contacts.bestOf(known))
  }

  /** Known servers that do not seem to be in this tree. In a large tree, `members` leaves out some that are. */
  absent(): Address[] {
    const present = [...this.#members, ...[...this.#path, ...this.#heirs].map(({ address }) => address)]
    return this.candidates().filter(
      (known) => !present.some((each) => each.name === known.name || sameEndpoint(each, known)),
    )
  }

  /** `addresses` is ordered newest first. */
  #note(addresses: readonly Address[], note: (address: Address) => boolean): void {
    let changed = false
    for (let i = addresses.length - 1; i >= 0; i--) {
      const address = addresses[i]!
      if (!this.#isSelf(address) && note(address)) changed = true
    }
    if (changed) this.needs.outbox.push({ type: 'remember-contacts', contacts: [...this.contacts] })
  }

  #isSelf(address: Address): boolean {
    const { self } = this.needs
    return address.name === self.address.name || sameEndpoint(address, self.address)
  }
}
