/**
 * Request-reply. A request is an ordinary activity. Its reply is published to the session's inbox, on a topic that ends
 * in the request's message id.
 */
import { answerTopicOf } from '@jwp/protocol'
import type { Ticket } from '@jwp/client/core'
import type { Broadcast } from './broadcast.js'
import { startTimeout } from './deadline.js'
import { NotAnswered } from './errors.js'
import { Gate } from './gate.js'
import type { Subscription } from './subscription.js'

export interface RequestsNeeds {
  /** This client's publisher id, or undefined while it has no session. */
  readonly publisher: () => string | undefined
  readonly subscribe: (filter: string) => Subscription
  /** The ticket of the outgoing message with this id; undefined if unknown or acknowledged long ago. */
  readonly ticketOf: (id: number) => Ticket | undefined
  /** Tells the core that replies are awaited, so it must pass them on even if the receive queue is full. */
  readonly awaitAnswers: (areAwaited: boolean) => void
  /**
   * Stops waiting for an acknowledgement. The receipt rejects with an error that says whether the message may be
   * published.
   */
  readonly giveUp: (ticket: Ticket, info: string) => void
}

export interface Publication {
  readonly ticket: Ticket
  readonly receipt: Promise<{ readonly id: number }>
}

interface PendingRequest {
  readonly resolve: (answer: Broadcast) => void
  readonly reject: (error: Error) => void
}

interface Inbox {
  readonly publisher: string
  readonly ready: Gate
  /** Requests that are not acknowledged yet. A reply may arrive before the receipt. */
  readonly leaving: Map<Ticket, PendingRequest>
  /** Acknowledged requests, by message id. */
  readonly published: Map<number, PendingRequest>
  /** Why the inbox has closed. */
  end?: string
}

export class Requests {
  readonly #needs: RequestsNeeds
  #inbox: Inbox | undefined
  /** The gate at which requests wait for the next login. */
  #login = new Gate()
  readonly #open = new Set<PendingRequest>()
  /** The program has made a request. */
  isUsed = false

  constructor(needs: RequestsNeeds) {
    this.#needs = needs
  }

  /** @throws NotPublished, MaybePublished, or NotAnswered */
  async ask(
    topic: string,
    withinMs: number,
    publish: (timeoutMs: number) => Publication,
  ): Promise<Broadcast> {
    this.isUsed = true
    const untilMs = performance.now() + withinMs
    const publisher = this.#needs.publisher() ?? (await this.#publisherWithin(untilMs, withinMs))
    const inbox = this.#openInbox(publisher)
    await inbox.ready.pass(untilMs, withinMs)
    const leftMs = Math.max(0, untilMs - performance.now())
    return new Promise((resolve, reject) => {
      const { ticket, receipt } = publish(leftMs)
      let id: number | undefined
      const cancelTimeout = startTimeout(leftMs, () => {
        if (id === undefined) return this.#needs.giveUp(ticket, `not acknowledged within ${withinMs} ms`)
        inbox.published.delete(id)
        request.reject(new NotAnswered(`request to ${topic} timed out after ${withinMs} ms`))
      })
      const settle = (): void => {
        cancelTimeout()
        this.#setOpen(request, false)
      }
      const request: PendingRequest = {
        resolve: (answer) => {
          settle()
          resolve(answer)
        },
        reject: (error) => {
          settle()
          reject(error)
        },
      }
      inbox.leaving.set(ticket, request)
      this.#setOpen(request, true)
      receipt.then(
        (published) => {
          id = published.id
          if (!inbox.leaving.delete(ticket)) return
          if (inbox.end === undefined) inbox.published.set(id, request)
          else request.reject(noMoreAnswers(inbox.end))
        },
        (error: Error) => {
          inbox.leaving.delete(ticket)
          request.reject(error)
        },
      )
    })
  }

  loggedIn(): void {
    this.#login.open()
    this.#login = new Gate()
  }

  end(error: Error | undefined): void {
    this.#login.fail(error ?? new Error('the connection was closed'))
  }

  #setOpen(request: PendingRequest, isOpen: boolean): void {
    const wereAwaited = this.#open.size > 0
    if (isOpen) this.#open.add(request)
    else this.#open.delete(request)
    const areAwaited = this.#open.size > 0
    if (areAwaited !== wereAwaited) this.#needs.awaitAnswers(areAwaited)
  }

  /** Waits for the next login, since there is no publisher id or inbox between two sessions. */
  async #publisherWithin(untilMs: number, withinMs: number): Promise<string> {
    await this.#login.pass(untilMs, withinMs)
    return this.#needs.publisher()!
  }

  /** Subscribes to the session's inbox on first use. A new session has a new inbox. */
  #openInbox(publisher: string): Inbox {
    if (this.#inbox?.publisher === publisher) return this.#inbox
    const answers = this.#needs.subscribe(answerTopicOf(publisher, '+')!)
    const ready = new Gate()
    answers.ready.then(
      () => ready.open(),
      (error: Error) => ready.fail(error),
    )
    const inbox: Inbox = { publisher, ready, leaving: new Map(), published: new Map() }
    this.#inbox = inbox
    void this.#read(answers, inbox)
    return inbox
  }

  async #read(answers: Subscription, inbox: Inbox): Promise<void> {
    inbox.end = await this.#answerFrom(answers, inbox)
    if (this.#inbox === inbox) this.#inbox = undefined
    // Unacknowledged requests are rejected when their receipts arrive.
    for (const { reject } of inbox.published.values()) reject(noMoreAnswers(inbox.end))
  }

  /** Handles a reply that bypassed a full receive queue. It is delivered again later with the dropped messages. */
  cameEarly(answer: Broadcast): void {
    if (this.#inbox !== undefined) this.#answered(answer, this.#inbox)
  }

  /** Any client can publish to the inbox, so replies to unknown or already answered requests are dropped. */
  #answered(answer: Broadcast, { leaving, published }: Inbox): void {
    const id = Number(answer.topic!.split('/').at(-1))
    const ticket = this.#needs.ticketOf(id)
    const request = published.get(id) ?? (ticket === undefined ? undefined : leaving.get(ticket))
    published.delete(id)
    if (ticket !== undefined) leaving.delete(ticket)
    request?.resolve(answer)
  }

  async #answerFrom(answers: Subscription, inbox: Inbox): Promise<string> {
    try {
      for await (const answer of answers) this.#answered(answer, inbox)
      return 'the connection was closed'
    } catch (error) {
      // The server denies access to the inbox of a replaced session.
      if (this.#needs.publisher() !== inbox.publisher) return 'the session was replaced'
      return (error as Error).message
    }
  }
}

const noMoreAnswers = (why: string): Error => new NotAnswered(`the request can no longer be answered: ${why}`)
