/**
 * What devices subscribe to for good: each change is an entry of the log, so that any server knows what is owed to a
 * device that comes back there. A client is answered when the log has the change.
 */
import {
  anonymous,
  maxDurableFilters,
  maxPositionTerms,
  recipientOf,
  type ClientId,
  type DurableBody,
  type DurableFilter,
  type LogIndex,
  type Platform,
} from '@jwp/protocol'
import type { Log } from '../../replication/log/log.js'
import type { OwnEntries } from '../../replication/log/own-entries.js'
import type { Presence } from '../presence/presence.js'
import type { ClientState } from '../sessions/client-state.js'
import type { ReadFlow } from '../sessions/read-flow.js'
import type { SessionListener } from '../sessions/session-listener.js'
import type { Sessions } from '../sessions/sessions.js'

export interface DurableSubscriptionsNeeds {
  readonly presence: Pick<Presence, 'row'>
  readonly log: Pick<Log, 'lineageUpTo'>
  readonly ownEntries: Pick<OwnEntries, 'publish'>
  readonly sessions: Pick<Sessions, 'get'>
  readonly readFlow: Pick<ReadFlow, 'pause' | 'resume'>
  readonly platform: Pick<Platform, 'encodeUtf8'>
}

/** Changes of one client that may be on their way to the log. It is not read until there are fewer. */
const maxUnderWay = 16

const none: readonly DurableFilter[] = []

export class DurableSubscriptions implements SessionListener {
  readonly #needs: DurableSubscriptionsNeeds
  readonly #underWay = new Map<ClientId, number>()
  /** What these clients want for good, and have had no answer to. */
  readonly #asked = new Map<ClientId, readonly (readonly string[])[]>()

  constructor(needs: DurableSubscriptionsNeeds) {
    this.#needs = needs
  }

  /** Why this client can have none, in words. */
  whyNot({ member }: ClientState): string | undefined {
    if ((member?.username ?? anonymous) === anonymous)
      return 'a durable subscription belongs to a user: log in under a name'
    return member?.device === undefined
      ? 'a durable subscription belongs to a device: log in with its name in "device"'
      : undefined
  }

  /** As the log knows them here. */
  of({ member }: ClientState): readonly DurableFilter[] {
    if (member?.device === undefined) return none
    return this.#needs.presence.row(recipientOf(member.username, member.device))?.durable ?? none
  }

  /** What it has, and what it has asked for and will have, unless that is too much. */
  expectedOf(client: ClientState): readonly string[] {
    return [...this.of(client).map(([filter]) => filter), ...(this.#asked.get(client.id) ?? []).flat()]
  }

  /**
   * @returns how many filters a client that has these will have: of durable ones, most of what it asks for may be
   * refused
   */
  countAfter(client: ClientState, filters: ReadonlySet<string>, areDurable: readonly string[]): number {
    const durable = new Set([...this.expectedOf(client), ...areDurable])
    let others = 0
    for (const filter of filters) if (!durable.has(filter)) others++
    return others + Math.min(durable.size, maxDurableFilters)
  }

  /** One of these is durable, or may be in a moment. */
  mayHave(client: ClientState, filters: readonly string[]): boolean {
    return this.#underWay.has(client.id) || this.of(client).some(([filter]) => filters.includes(filter))
  }

  /**
   * @param after the client gets by itself what comes after this place
   * @param whenLogged is told which of them the device has then; not called if the client has gone
   */
  begin(
    client: ClientState,
    filters: readonly string[],
    after: LogIndex,
    whenLogged: (held: readonly string[]) => void,
  ): void {
    const place = this.#needs.log.lineageUpTo(after).slice(-maxPositionTerms)
    this.#asked.set(client.id, [...(this.#asked.get(client.id) ?? []), filters])
    this.#publish(client, { filters, after: place }, () => {
      this.#answered(client.id, filters)
      const durable = new Set(this.of(client).map(([filter]) => filter))
      whenLogged(filters.filter((filter) => durable.has(filter)))
    })
  }

  end(client: ClientState, filters: readonly string[], whenLogged: () => void): void {
    this.#publish(client, { filters }, whenLogged)
  }

  clientLeft({ id }: ClientState): void {
    this.#underWay.delete(id)
    this.#asked.delete(id)
  }

  #answered(client: ClientId, filters: readonly string[]): void {
    const left = this.#asked.get(client)!.filter((other) => other !== filters)
    if (left.length === 0) this.#asked.delete(client)
    else this.#asked.set(client, left)
  }

  #publish(client: ClientState, body: Omit<DurableBody, 'device'>, whenLogged: () => void): void {
    const { ownEntries, platform, sessions, readFlow } = this.#needs
    const { username, device } = client.member!
    const underWay = (this.#underWay.get(client.id) ?? 0) + 1
    this.#underWay.set(client.id, underWay)
    if (underWay >= maxUnderWay) readFlow.pause(client, 'subscribing')
    const whole: DurableBody = { device: recipientOf(username, device), ...body }
    ownEntries.publish('durable', platform.encodeUtf8(JSON.stringify(whole)), () => {
      if (sessions.get(client.id) !== client) return
      const left = this.#underWay.get(client.id)! - 1
      if (left === 0) this.#underWay.delete(client.id)
      else this.#underWay.set(client.id, left)
      readFlow.resume(client, 'subscribing')
      whenLogged()
    })
  }
}
