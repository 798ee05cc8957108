/**
 * The known servers, newest first, persisted across restarts. They are the fallback when neither an ancestor nor a
 * successor of the root can be reached.
 *
 * Servers change their addresses and secrets, and other servers may still pass on the old ones. So only first-hand
 * information (the server is in our tree, or contacted us) replaces an existing contact. Second-hand information is
 * added beside it, unless the existing contact's secret has been rejected.
 */
import type { Address } from '@jwp/protocol'
import { isLoopbackHost, maxContacts, sameEndpoint } from '@jwp/protocol'

/** Cap on remembered rejected secrets. On overflow all are cleared, which costs one more rejection each. */
const maxRefused = 256

export class Contacts {
  #list: Address[]
  readonly #refused = new Set<string>()

  /** @param configured the configured parent; overrides a stored contact with the same endpoint */
  constructor(remembered: readonly Address[], configured: Address | undefined) {
    this.#list = remembered
      .filter(
        (contact) =>
          configured === undefined ||
          !sameEndpoint(contact, configured) ||
          contact.secret === configured.secret,
      )
      .slice(0, maxContacts)
  }

  all(): readonly Address[] {
    return this.#list
  }

  /** Records a first-hand address. Returns whether anything changed. */
  met(address: Address): boolean {
    const others = this.#list.filter((contact) => !isReplacedBy(contact, address))
    const known = this.#list.find((contact) => isSame(contact, address))
    for (const old of this.#list)
      if (sameEndpoint(old, address) && old.secret !== address.secret) this.refused(old)
    this.#refused.delete(keyOf(address))
    if (known !== undefined && others.length === this.#list.length - 1) return false
    this.#keep([known ?? address, ...others])
    return true
  }

  /** Records a second-hand address, from another server's contacts. */
  heardOf(address: Address): boolean {
    const known = this.#list.find((contact) => sameEndpoint(contact, address))
    if (known === undefined) this.#keep([address, ...this.#list])
    else if (known.secret !== address.secret && this.isRefused(known) && !this.isRefused(address))
      this.#keep(this.#list.map((contact) => (contact === known ? address : contact)))
    else return false
    return true
  }

  /** Updates an existing contact for a server that contacted us from outside the tree. */
  renewed(address: Address): boolean {
    const isKnown = this.#list.some((contact) => isReplacedBy(contact, address))
    return isKnown && this.met(address)
  }

  /** Marks the secret as rejected. The contact stays, because the server at that endpoint may be replaced. */
  refused(address: Address): void {
    if (this.#refused.size >= maxRefused) this.#refused.clear()
    this.#refused.add(keyOf(address))
  }

  isRefused(address: Address): boolean {
    return this.#refused.has(keyOf(address))
  }

  /** Picks one of several addresses for an endpoint. Once all have been rejected, each is tried again. */
  bestOf(variants: readonly Address[]): Address {
    const best = variants.find((address) => !this.isRefused(address))
    if (best !== undefined) return best
    // A sole address stays marked, so that a newer secret from another server can replace it.
    if (variants.length > 1) for (const address of variants) this.#refused.delete(keyOf(address))
    return variants[0]!
  }

  #keep(list: Address[]): void {
    this.#list = list.slice(0, maxContacts)
  }
}

/** Whether `address` supersedes `old`, because both name the same server or the same endpoint. */
function isReplacedBy(old: Address, address: Address): boolean {
  if (sameEndpoint(old, address)) return true
  if (old.name !== address.name) return false
  // A loopback and an external address of one server are both valid, and possibly only one is reachable.
  const isOtherView = isLoopbackHost(old.host) !== isLoopbackHost(address.host)
  return !(isOtherView && old.port === address.port && old.secret === address.secret)
}

function isSame(a: Address, b: Address): boolean {
  return sameEndpoint(a, b) && a.secret === b.secret && a.name === b.name
}

function keyOf({ host, port, secret }: Address): string {
  return `${host}:${port} ${secret}`
}
