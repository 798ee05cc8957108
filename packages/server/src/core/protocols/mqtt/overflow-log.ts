/** Logs the sessions that end because their messages are gone, at a limited rate. */
import type { Shared } from '../../base/shared.js'
import type { ClientOutput } from '../../broker/common/client-outbox.js'

const periodMs = 60_000
const maxPerPeriod = 10

export class OverflowLog {
  #periodEndMs = 0
  #count = 0

  constructor(private readonly needs: Pick<Shared, 'time'> & { readonly outbox: ClientOutput }) {}

  add(username: string, clientId: string): void {
    const { outbox, time } = this.needs
    if (time.nowMs >= this.#periodEndMs) [this.#periodEndMs, this.#count] = [time.nowMs + periodMs, 0]
    if (++this.#count > maxPerPeriod) return
    const who = `${JSON.stringify(clientId.slice(0, 64))} of ${JSON.stringify(username)}`
    const more = this.#count === maxPerPeriod ? '; no more are logged for up to a minute' : ''
    outbox.report({
      event: 'warning',
      info: `ended the MQTT session ${who}: messages that it waited for are past their retention or were evicted${more}`,
    })
  }
}
