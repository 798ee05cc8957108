/** One connection's shared subscriptions: `$share/NAME/FILTER` makes it a member of that consumer group. */
import { whyNoFilter, whyNoGroupName, type LogIndex, type Refusal } from '@jwp/protocol'
import {
  heapCosts,
  Membership,
  noWait,
  type Slice,
  type SubscriptionOptions,
  type PendingEntry,
} from '../../broker/services.js'
import type { ClientState } from '../../broker/common/client-state.js'
import { causeOf } from '../../broker/common/session-listener.js'
import { LazyMap } from './lazy-map.js'
import { isLiveOnly } from './messages.js'
import type { MqttNeeds } from './needs.js'
import { reasons, type QoS } from './packets.js'
import { reasonFor } from './refusals.js'
import type { Job, Sending } from './sending.js'

/**
 * The most unacknowledged messages per shared subscription. More would let a slow member take work that others could
 * do.
 */
const maxCapacity = 64
const obstacles = {
  'too-large': "the message exceeds the MQTT client's maximum packet size",
  unfit: 'the topic has a non-character, which MQTT clients are not sent',
}

export class Shares {
  /** The joined subscriptions. One that the client has unsubscribed from stays until its messages are acknowledged. */
  readonly #all = new LazyMap<string, { options: SubscriptionOptions; readonly membership: Membership }>()
  /** Granted subscriptions that could not join their groups. */
  readonly #suspended = new LazyMap<string, SubscriptionOptions>()

  constructor(
    private readonly needs: MqttNeeds,
    private readonly client: ClientState,
    private readonly sending: Sending,
    private readonly maxInFlight: number,
  ) {}

  get isEmpty(): boolean {
    return this.#all.size + this.#suspended.size === 0
  }

  /** The subscriptions, including those that could not join their groups. */
  get subscribed(): (readonly [shared: string, SubscriptionOptions])[] {
    const joined = [...this.#all].filter(([, { membership }]) => !membership.isRetiring)
    return [...joined.map(([shared, { options }]) => [shared, options] as const), ...this.#suspended]
  }

  /** Whether a group must wait for acknowledgements before it can give this client more. */
  get isAnyFull(): boolean {
    return [...this.#all].some(([, { membership }]) => membership.jobs.size >= membership.request.capacity)
  }

  /** Resumes a stored subscription. If it is denied, it is retried whenever the ACLs change. */
  resume(shared: string, options: SubscriptionOptions): void {
    if (this.subscribe(shared, options)[0] >= reasons.unspecified) this.#suspend(shared, options)
  }

  /** Grants a denied subscription, which joins its group once the ACLs allow that. @returns the reason code */
  awaitPermission(shared: string, options: SubscriptionOptions): number {
    const bytes = this.#suspended.has(shared) ? 0 : heapCosts.filter(shared)
    if (this.needs.quotas.connectionMemory.whyNot(this.client.member!.username, bytes) !== undefined)
      return reasons.quotaExceeded
    this.#suspend(shared, options)
    return Math.min(options.qos, 1)
  }

  /**
   * Joins a shared subscription's group. QoS 2 is granted as QoS 1, since a message is redelivered to another member
   * when a connection ends.
   * @returns the reason code, and the log entry that SUBACK must wait for
   */
  subscribe(
    shared: string,
    asked: SubscriptionOptions & { readonly after?: LogIndex },
  ): readonly [reason: number, PendingEntry] {
    const options = { ...asked, qos: Math.min(asked.qos, 1) }
    const known = this.#all.get(shared)
    if (known !== undefined) {
      known.options = options
      if (known.membership.isRetiring) this.needs.members.reinstate(known.membership)
      return [options.qos, known.membership.pending]
    }
    const [, name = '', ...levels] = shared.split('/')
    const filter = levels.join('/')
    // The session stores the whole `$share/NAME/FILTER` string as a filter, so it must also fit the limits for filters.
    if ((whyNoGroupName(name) ?? whyNoFilter(filter) ?? whyNoFilter(`_${shared.slice(1)}`)) !== undefined)
      return [reasons.badFilter, noWait]
    const capacity = Math.min(this.maxInFlight, maxCapacity)
    const { after = this.needs.commit.applied } = asked
    const { groups, commit } = this.needs
    const hadNoMembers = groups.all.get(groups.idOf({ name, filter }))?.members.size === 0
    const noMembersUpTo = hadNoMembers ? commit.applied : 0
    const membership = this.needs.members.join(
      this.client,
      { name, filter, lifetime: 'shared', capacity },
      {
        joined: () => undefined,
        take: (slices, first) => this.#send(shared, slices, first, noMembersUpTo),
        missed: ({ missed: total, missedUpTo = Infinity }, before) => {
          const known = before?.missed ?? 0
          if (total > known && missedUpTo > after && this.#all.get(shared)!.options.qos > 0)
            this.needs.outbox.sendToClient(this.client.id, { type: 'jobs-missed', id: 0, total, known })
        },
        ended: (why) => {
          if (this.#all.get(shared)?.membership.isRetiring === true) this.#all.delete(shared)
          else this.#disconnect(why)
        },
        retired: () => void this.#all.delete(shared),
      },
    )
    if (!(membership instanceof Membership)) return [subackReasonFor(membership), noWait]
    this.#endSuspension(shared)
    this.#all.set(shared, { options, membership })
    return [options.qos, membership.pending]
  }

  /**
   * Ends a shared subscription. The client may still acknowledge its in-flight messages (MQTT-3.10.4-3).
   * @returns the log entry to wait for, or undefined if there is no such subscription
   */
  unsubscribe(shared: string): PendingEntry | undefined {
    if (this.#endSuspension(shared)) return noWait
    const membership = this.#all.get(shared)?.membership
    if (membership === undefined || membership.isRetiring) return undefined
    this.sending.returnQueued(membership)
    return membership.jobs.size > 0 ? this.needs.members.retire(membership) : this.#leave(shared, membership)
  }

  /** On DISCONNECT, returns the unacknowledged messages to their groups without counting a failed attempt. */
  returnJobs(): void {
    for (const [shared, { membership }] of [...this.#all]) this.#leave(shared, membership)
  }

  #suspend(shared: string, options: SubscriptionOptions): void {
    const { connectionUsage, members } = this.needs
    if (!this.#suspended.has(shared)) connectionUsage.add(this.client.id, heapCosts.filter(shared))
    this.#suspended.set(shared, options)
    members.whenRulesChange(this.client.id, () => {
      for (const each of [...this.#suspended]) this.resume(...each)
    })
  }

  /** @returns whether the subscription was suspended */
  #endSuspension(shared: string): boolean {
    if (!this.#suspended.delete(shared)) return false
    this.needs.connectionUsage.add(this.client.id, -heapCosts.filter(shared))
    return true
  }

  #leave(shared: string, membership: Membership): PendingEntry {
    this.#all.delete(shared)
    return this.needs.members.leave(membership, { isLost: false })
  }

  /**
   * Queues a consumer group's jobs for the client.
   * @param noMembersUpTo if the group had no members when the client joined, the log index of that moment; otherwise 0.
   * Messages up to it were published with no client connected, so a group of only MQTT clients drops those with QoS 0
   * or zero expiry.
   */
  #send(shared: string, slices: readonly Slice[], first: number, noMembersUpTo: LogIndex): void {
    const { decoding, groups, outbox, retained } = this.needs
    const { options, membership } = this.#all.get(shared)!
    const subscriptionIds = options.identifier === undefined ? [] : [options.identifier]
    // MQTT discards a message that exceeds the client's packet size. A group with a limit on attempts keeps it as a
    // dead letter.
    const { maxAttempts, lifetime } = groups.all.get(membership.group)!.row
    const hasAttempts = maxAttempts > 0
    for (const [k, { run, index }] of slices.entries()) {
      const message = decoding.messageAt(run, 0, index)
      if (index <= noMembersUpTo && lifetime === 'shared' && isLiveOnly(message)) {
        membership.settle(first + k, 'done')
        continue
      }
      const qos = Math.min(options.qos, message.qos) as QoS
      const retain =
        options.retainAsPublished === true &&
        message.isRetained &&
        !retained.wasOvertaken(message.topic, index)
      const settle: Job['settle'] = (outcome) => {
        if (outcome === 'done' || outcome === 'returned') membership.settle(first + k, outcome)
        else if (hasAttempts) membership.settle(first + k, 'failed', obstacles[outcome])
        else membership.settle(first + k, 'done')
      }
      this.sending.addJob(message, { qos, retain, subscriptionIds }, { share: membership, settle })
    }
    outbox.adapter!.wake(this.client.id)
  }

  /** Closes the connection, because an MQTT server cannot end a single subscription. */
  #disconnect(why: Refusal): void {
    const { outbox, sessions } = this.needs
    if (sessions.get(this.client.id) === undefined) return
    outbox.sendToClient(this.client.id, { type: 'refused', request: 'membership', id: 0, ...why })
    sessions.close(this.client, causeOf(why))
  }
}

function subackReasonFor({ code }: Refusal): number {
  if (code === 'malformed') return reasons.badFilter
  return code === 'forbidden' || code === 'no-room' ? reasonFor(code) : reasons.unspecified
}
