/** Collects what the core wants done while it handles one input. */
import {
  visibleText,
  type Address,
  type ClientId,
  type LinkId,
  type ServerCommand,
  type ServerMessage,
  type Refusal,
} from '@jwp/protocol'
import type { Adapter } from './broker/adapter.js'
import type { StreamEvent } from './broker/delivery/stream-event.js'
import type { ClientRefusal, ServerEffect, ServerEvent } from './effects.js'

type RefusalCommand = Extract<ServerCommand, { command: `${string}_FAIL${string}` | 'INVALID_MESSAGE' }>
/** Every refusal has a code. */
type CodedCommand = Exclude<ServerCommand, RefusalCommand> | (RefusalCommand & Refusal)

export class Outbox {
  /** Gets the output for its own clients. */
  adapter: Adapter | undefined
  #effects: ServerEffect[] = []
  readonly #onReport: (event: ServerEvent) => void

  /** @param onReport is told of each event, too */
  constructor(onReport: (event: ServerEvent) => void = () => undefined) {
    this.#onReport = onReport
  }

  push(effect: ServerEffect): void {
    this.#effects.push(effect)
  }

  send(link: LinkId, message: ServerMessage): void {
    this.#effects.push({ type: 'send', link, message })
  }

  dial(link: LinkId, address: Address): void {
    this.#effects.push({ type: 'dial', link, address })
  }

  sendToClient(client: ClientId, given: CodedCommand): void {
    const command = 'info' in given ? withVisibleInfo(given) : given
    if (this.adapter?.owns(client) === true) this.adapter.command(client, command)
    else this.#effects.push({ type: 'send-to-client', client, command })
  }

  /** Reports a refusal, by default under the client's login. An adapter reports those of its own clients. */
  refused(
    {
      id,
      member,
    }: { readonly id: ClientId; readonly member: Pick<ClientRefusal, 'clientId' | 'username'> | undefined },
    refusal: ClientRefusal,
  ): void {
    if (this.adapter?.owns(id) === true) return
    const { username, clientId } = member ?? {}
    this.#effects.push({ type: 'client-refused', client: id, username, clientId, ...refusal })
  }

  deliver(all: readonly ClientId[], events: readonly StreamEvent[]): void {
    const { adapter } = this
    const clients = adapter === undefined || adapter.count === 0 ? all : all.filter((id) => !adapter.owns(id))
    if (clients.length > 0) this.#effects.push({ type: 'deliver', clients, events })
    if (clients.length < all.length)
      adapter!.deliver(
        all.filter((id) => adapter!.owns(id)),
        events,
      )
  }

  report(event: ServerEvent): void {
    this.#effects.push({ type: 'report', event })
    this.#onReport(event)
  }

  take(): readonly ServerEffect[] {
    if (this.#effects.length === 0) return nothing
    const effects = this.#effects
    this.#effects = []
    return effects
  }
}

const nothing: readonly ServerEffect[] = []

/** The text may repeat what an unauthenticated peer sent, and is read on terminals. */
function withVisibleInfo<Command extends { readonly info?: string }>(command: Command): Command {
  const { info } = command
  return info === undefined ? command : { ...command, info: visibleText(info) }
}
