/** The identity of this server: one process with one id, under one address. */
import { asPublisherId, type Address, type PublisherId, type ServerId } from '@jwp/protocol'

export class Self {
  readonly id: ServerId
  /** The publisher id of this server's own entries. */
  readonly publisher: PublisherId
  #address: Address

  constructor(id: ServerId, address: Address) {
    this.id = id
    this.publisher = asPublisherId(id)
    this.#address = address
  }

  get address(): Address {
    return this.#address
  }

  /** Adopts the host under which the parent sees this server. */
  seenAs(host: string): void {
    this.#address = { ...this.#address, host }
  }
}
