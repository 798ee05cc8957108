/** The commands with which a client of the native protocol consumes a group. */
import type { ClientId, Refusal } from '@jwp/protocol'
import type { Outbox } from '../../outbox.js'
import type { TurnTime } from '../../turn-time.js'
import type { CommandOf } from '../commands.js'
import { InvalidCommand } from '../invalid-command.js'
import type { Journal, Ticket } from '../persistent/journal.js'
import type { ClientState } from '../sessions/client-state.js'
import type { SessionListener } from '../sessions/session-listener.js'
import type { Members } from './members.js'
import { Membership, type Worker } from './membership.js'
import { outcomes, type Operation } from './rows.js'

export interface ConsumersNeeds {
  readonly time: TurnTime
  readonly outbox: Pick<Outbox, 'deliver' | 'sendToClient'>
  readonly members: Pick<Members, 'join' | 'leave'>
  readonly groupJournal: Pick<Journal<Operation>, 'committed'>
}

export class Consumers implements SessionListener {
  readonly #needs: ConsumersNeeds
  /** By the client's own ids. */
  readonly #memberships = new Map<ClientId, Map<number, Membership>>()
  /** In the order of their tickets. */
  readonly #leaving: (readonly [Ticket, ClientId, id: number])[] = []

  constructor(needs: ConsumersNeeds) {
    this.#needs = needs
  }

  /** @throws InvalidCommand */
  consume(client: ClientState, { id, wish }: CommandOf<'consume'>): void {
    if (client.member === undefined) throw new InvalidCommand('log in before CONSUME', 'not-logged-in')
    const own = this.#memberships.get(client.id) ?? new Map<number, Membership>()
    const worker = this.#workerFor(client.id, id)
    if (wish instanceof InvalidCommand) {
      if (own.has(id)) throw wish
      return worker.ended({ code: wish.code, info: wish.message })
    }
    if (own.has(id)) return own.get(id)!.resize(wish.capacity)
    const joined = this.#needs.members.join(client, wish, worker)
    if (joined instanceof Membership) this.#memberships.set(client.id, own.set(id, joined))
    else worker.ended(joined)
  }

  /** An unknown id is ignored: the server may have ended that membership meanwhile. */
  settle(client: ClientState, command: CommandOf<'settle'>): void {
    const membership = this.#memberships.get(client.id)?.get(command.id)
    if (membership === undefined) return
    membership.renewedMs = this.#needs.time.nowMs
    for (const outcome of outcomes) for (const job of command[outcome]) membership.settle(job, outcome)
  }

  unconsume({ id: client }: ClientState, id: number): void {
    const { members, outbox } = this.#needs
    const membership = this.#memberships.get(client)?.get(id)
    if (membership === undefined) return outbox.sendToClient(client, { command: 'UNCONSUMED', id })
    this.#memberships.get(client)!.delete(id)
    this.#leaving.push([members.leave(membership, false), client, id])
  }

  clientLeft({ id }: ClientState): void {
    this.#memberships.delete(id)
  }

  flush(): void {
    const { groupJournal, outbox } = this.#needs
    while (this.#leaving.length > 0 && this.#leaving[0]![0].n <= groupJournal.committed) {
      const [, client, id] = this.#leaving.shift()!
      if (this.#memberships.has(client)) outbox.sendToClient(client, { command: 'UNCONSUMED', id })
    }
  }

  #workerFor(client: ClientId, id: number): Worker {
    const { outbox } = this.#needs
    return {
      joined: () => outbox.sendToClient(client, { command: 'CONSUMING', id }),
      take: (slices, first, attempt) =>
        outbox.deliver(
          [client],
          [
            { command: { command: 'JOBS', id, first, count: slices.length, attempt } },
            ...slices.map(
              ({ run, index }) => ({ run, first: index, format: 'positioned', past: 'job' }) as const,
            ),
          ],
        ),
      ended: (why: Refusal) => {
        this.#memberships.get(client)?.delete(id)
        outbox.sendToClient(client, { command: 'CONSUME_FAILED', id, ...why })
      },
    }
  }
}
