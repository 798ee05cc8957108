/** Logs one kind of warning about sessions, at a limited rate. */
import type { Shared } from '../../base/shared.js'
import type { ClientOutput } from '../../broker/common/client-outbox.js'

const periodMs = 60_000
const maxPerPeriod = 10

export const overflowWarning = (session: string): string =>
  `ended the MQTT session ${session}: messages that it waited for are past their retention, or were evicted or damaged`

export const stallWarning = (session: string): string =>
  `delivery to the MQTT session ${session} has stalled: its client does not acknowledge the messages in flight`

export class SessionWarnings {
  #periodEndMs = 0
  #count = 0

  constructor(
    private readonly needs: Pick<Shared, 'time'> & { readonly outbox: ClientOutput },
    private readonly textOf: (session: string) => string,
  ) {}

  add(username: string, clientId: string): void {
    const { outbox, time } = this.needs
    if (time.nowMs >= this.#periodEndMs) [this.#periodEndMs, this.#count] = [time.nowMs + periodMs, 0]
    if (++this.#count > maxPerPeriod) return
    const label = `${JSON.stringify(clientId.slice(0, 64))} of ${JSON.stringify(username)}`
    const more = this.#count === maxPerPeriod ? '; no more are logged for up to a minute' : ''
    outbox.report({ event: 'warning', info: `${this.textOf(label)}${more}` })
  }
}
