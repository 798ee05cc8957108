/** Collects the effects that the core produces while it handles one input. */
import type { ClientCommand, RefusalCode } from '@jwp/protocol'
import type { ClientEffect, ClientEvent } from './effects.js'
import type { Ticket } from './inputs.js'

export class Outbox {
  readonly #onSend: (command: ClientCommand) => void
  #effects: ClientEffect[] = []

  constructor(onSend: (command: ClientCommand) => void = () => undefined) {
    this.#onSend = onSend
  }

  get pending(): readonly ClientEffect[] {
    return this.#effects
  }

  push(effect: ClientEffect): void {
    this.#effects.push(effect)
  }

  send(command: ClientCommand): void {
    this.#effects.push({ type: 'send', command })
    this.#onSend(command)
  }

  report(event: ClientEvent): void {
    this.#effects.push({ type: 'report', event })
  }

  failed(ticket: Ticket, mayHaveHappened: boolean, info: string, code?: RefusalCode): void {
    this.#effects.push({ type: 'failed', ticket, mayHaveHappened, info, ...(code && { code }) })
  }

  take(): readonly ClientEffect[] {
    const effects = this.#effects
    this.#effects = []
    return effects
  }
}
