/**
 * The connection's consumers. Their jobs arrive separately from the ordered stream of subscription messages. The
 * consumers rejoin their groups after each login.
 */
import type { PublisherId } from '@jwp/protocol'
import { GroupMember, type GroupMemberNeeds } from './group-member.js'
import type { ConsumerInput } from '../common/inputs.js'
import { broadcastOf, infoOf, isCount, refusalCodeOf, type Fields } from '../common/server-lines.js'

export interface ConsumingNeeds extends GroupMemberNeeds {
  readonly publisher: () => PublisherId | undefined
}

/** The batch of jobs that follows a JOBS command, one job per line. */
interface Announced {
  /** The receiving consumer, or undefined if its membership has ended. */
  readonly member: GroupMember | undefined
  readonly attempt: number
  readonly lease: string | undefined
  readonly end: number
  next: number
}

export class Consuming {
  readonly #needs: ConsumingNeeds
  /** Keyed by consumer number. */
  readonly #members = new Map<number, GroupMember>()
  #isOnline = false
  #lastId = 0
  #announced: Announced | undefined

  constructor(needs: ConsumingNeeds) {
    this.#needs = needs
  }

  get isAwaiting(): boolean {
    for (const member of this.#members.values()) if (member.isAwaiting) return true
    return false
  }

  get expectsJob(): boolean {
    return this.#announced !== undefined && this.#announced.next < this.#announced.end
  }

  handle(input: ConsumerInput): void {
    const { consumer } = input
    if (input.does === 'start') {
      const member = new GroupMember(this.#needs, consumer, input.request)
      this.#members.set(consumer, member)
      this.#join(member)
    } else if (input.does === 'finish') this.#members.get(consumer)?.finished(input.results)
    else this.#members.get(consumer)?.stop()
    this.#removeEnded()
  }

  loggedIn(): void {
    this.#isOnline = true
    for (const member of this.#members.values()) this.#join(member)
    this.#removeEnded()
  }

  disconnected(): void {
    this.#isOnline = false
    this.#announced = undefined
    for (const member of this.#members.values()) member.disconnected()
    this.#removeEnded()
  }

  command(
    name: 'CONSUMING' | 'UNCONSUMED' | 'CONSUME_FAILED' | 'JOBS' | 'JOBS_MISSED',
    fields: Fields,
  ): void {
    const { id, first, count, attempt, total, known } = fields
    const lease = typeof fields['lease'] === 'string' ? fields['lease'] : undefined
    const member = isCount(id) ? [...this.#members.values()].find((each) => each.id === id) : undefined
    this.#announced = undefined
    if (name === 'CONSUMING') member?.joined()
    else if (name === 'UNCONSUMED') member?.left()
    else if (name === 'CONSUME_FAILED') member?.refused(infoOf(fields), refusalCodeOf(fields))
    else if (name === 'JOBS_MISSED' && isCount(total) && isCount(known)) member?.missed(total, known)
    else if (isCount(first) && isCount(count) && isCount(attempt))
      this.#announced = { member, attempt, lease, next: first, end: first + count }
    this.#removeEnded()
  }

  /** @param fields the job message, or undefined if its line could not be parsed */
  job(fields: Fields | undefined): void {
    if (!this.expectsJob) return
    const announced = this.#announced!
    const job = announced.next++
    announced.member?.take(job, announced, fields && broadcastOf(fields, this.#needs.publisher()))
  }

  tick(): void {
    for (const member of this.#members.values()) {
      if (member.dueMs > this.#needs.time.nowMs) continue
      member.dueMs = Infinity
      if (member.wantsToJoin) this.#join(member)
      else member.renew()
    }
    this.#removeEnded()
  }

  nextDeadlineMs(): number | undefined {
    let dueMs = Infinity
    for (const member of this.#members.values()) dueMs = Math.min(dueMs, member.dueMs)
    return dueMs === Infinity ? undefined : dueMs
  }

  #join(member: GroupMember): void {
    if (this.#isOnline && member.wantsToJoin) member.join(++this.#lastId)
  }

  #removeEnded(): void {
    for (const [consumer, { end }] of this.#members) {
      if (end === undefined) continue
      this.#members.delete(consumer)
      this.#needs.outbox.push({ type: 'consumed', consumer, ...end })
    }
  }
}
