/** One connection's shared subscriptions: `$share/NAME/FILTER` makes it a member of that consumer group. */
import { whyNoFilter, whyNoGroupName, type Refusal } from '@jwp/protocol'
import { Membership } from '../../broker/groups/membership.js'
import type { Slice } from '../../broker/history/chunks.js'
import { noWait, type Ticket } from '../../broker/persistent/journal.js'
import type { SubscriptionOptions } from '../../broker/persistent/rows.js'
import type { ClientState } from '../../broker/sessions/client-state.js'
import { storedMessagesOf } from './messages.js'
import { reasonFor, type MqttNeeds } from './needs.js'
import { reasons, type QoS } from './packets.js'
import type { Sending } from './sending.js'

/** Unacknowledged messages per subscription. More would let a slow member take work that others could do. */
const maxCapacity = 64

export class Shares {
  readonly #all = new Map<string, { options: SubscriptionOptions; readonly membership: Membership }>()
  /** Stored subscriptions that the ACLs deny. */
  readonly #suspended = new Map<string, SubscriptionOptions>()

  constructor(
    private readonly needs: MqttNeeds,
    private readonly client: ClientState,
    private readonly sending: Sending,
    private readonly receiveMaximum: number,
  ) {}

  /** For a stored subscription. Like any other, one that is denied delivers again once it is allowed. */
  resume(shared: string, options: SubscriptionOptions): void {
    if (this.subscribe(shared, options)[0] !== reasons.notAuthorized) return
    this.#suspended.set(shared, options)
    this.needs.members.whenRulesChange(this.client.id, () => {
      for (const each of [...this.#suspended]) this.resume(...each)
    })
  }

  /** QoS 2 is granted as 1: a job moves to another member when its connection ends. @returns the reason code */
  subscribe(shared: string, asked: SubscriptionOptions): readonly [reason: number, Ticket] {
    const options = { ...asked, qos: Math.min(asked.qos, 1) }
    const known = this.#all.get(shared)
    if (known !== undefined) {
      known.options = options
      return [options.qos, known.membership.ticket]
    }
    const [, name = '', ...levels] = shared.split('/')
    const filter = levels.join('/')
    if ((whyNoGroupName(name) ?? whyNoFilter(filter) ?? whyNoFilter(shared.slice(1))) !== undefined)
      return [reasons.badFilter, noWait]
    const capacity = Math.min(this.receiveMaximum, maxCapacity)
    const membership = this.needs.members.join(
      this.client,
      { name, filter, lifetime: 'shared', capacity },
      {
        joined: () => undefined,
        take: (slices, first) => this.#send(shared, slices, first),
        ended: (why) => this.#disconnect(why),
      },
    )
    if (!(membership instanceof Membership)) return [subackReasonFor(membership), noWait]
    this.#suspended.delete(shared)
    this.#all.set(shared, { options, membership })
    return [options.qos, membership.ticket]
  }

  /** Undefined: there is no such subscription. */
  unsubscribe(shared: string): Ticket | undefined {
    const membership = this.#all.get(shared)?.membership
    this.#all.delete(shared)
    this.#suspended.delete(shared)
    return membership && this.needs.members.leave(membership, false)
  }

  #send(shared: string, slices: readonly Slice[], first: number): void {
    const { platform, groups, outbox } = this.needs
    const { options, membership } = this.#all.get(shared)!
    const subscriptionIds = options.identifier === undefined ? [] : [options.identifier]
    // MQTT discards a message that exceeds the client's packet size. A group with attempts keeps it as a dead letter.
    const hasAttempts = groups.all.get(membership.group)!.row.maxAttempts > 0
    for (const [k, { run, index }] of slices.entries()) {
      const message = storedMessagesOf({ run, first: index, format: 'plain', past: 'job' }, platform)[0]!
      const qos = Math.min(options.qos, message.qos) as QoS
      const retain = options.retainAsPublished === true && message.isRetained
      this.sending.addJob(message, { qos, retain, subscriptionIds }, (isTooLarge) =>
        membership.settle(first + k, isTooLarge && hasAttempts ? 'failed' : 'done'),
      )
    }
    outbox.adapter!.wake(this.client.id)
  }

  /** MQTT cannot end one subscription. */
  #disconnect(why: Refusal): void {
    const { outbox, sessions } = this.needs
    if (sessions.get(this.client.id) === undefined) return
    outbox.sendToClient(this.client.id, { command: 'CONSUME_FAILED', id: 0, ...why })
    sessions.close(this.client)
  }
}

function subackReasonFor({ code }: Refusal): number {
  if (code === 'malformed') return reasons.badFilter
  return code === 'forbidden' || code === 'no-room' ? reasonFor(code) : reasons.unspecified
}
