/**
 * Requests: activities that wait for an answer. The answer is an activity, too. It goes to the inbox of this session,
 * under the number of the request.
 */
import { answerTopicOf } from '@jwp/protocol'
import type { Ticket } from '@jwp/client/core'
import type { Broadcast } from './broadcast.js'
import { inTime } from './deadline.js'
import { NotAnswered } from './errors.js'
import { Gate } from './gate.js'
import type { Subscription } from './subscription.js'

export interface RequestsNeeds {
  /** Under which name the network knows what we publish; undefined: it has not told yet. */
  readonly publisher: () => string | undefined
  readonly subscribe: (filter: string) => Subscription
  /** Of the message with this number; undefined: there is none, or it was acknowledged a while ago. */
  readonly ticketOf: (id: number) => Ticket | undefined
  /** Of what comes, answers must come at once, even if the program does not read the rest. */
  readonly awaitAnswers: (areAwaited: boolean) => void
  /** The message is waited for no longer. Its receipt rejects, and says whether it may arrive. */
  readonly giveUp: (ticket: Ticket, info: string) => void
}

export interface Publication {
  readonly ticket: Ticket
  readonly receipt: Promise<{ readonly id: number }>
}

interface Question {
  readonly resolve: (answer: Broadcast) => void
  readonly reject: (error: Error) => void
}

interface Inbox {
  readonly publisher: string
  readonly ready: Gate
  /** On their way, without a receipt: an answer may be here before it. */
  readonly leaving: Map<Ticket, Question>
  /** By the number of the request. */
  readonly published: Map<number, Question>
  /** Why no answers come any more. */
  end?: string
}

export class Requests {
  readonly #needs: RequestsNeeds
  #inbox: Inbox | undefined
  /** Opens at the next login. */
  #login = new Gate()
  readonly #open = new Set<Question>()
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
      const met = inTime(leftMs, () => {
        if (id === undefined) return this.#needs.giveUp(ticket, `not acknowledged within ${withinMs} ms`)
        inbox.published.delete(id)
        question.reject(new NotAnswered(`request to ${topic} timed out after ${withinMs} ms`))
      })
      const settle = (): void => {
        met()
        this.#setOpen(question, false)
      }
      const question: Question = {
        resolve: (answer) => {
          settle()
          resolve(answer)
        },
        reject: (error) => {
          settle()
          reject(error)
        },
      }
      inbox.leaving.set(ticket, question)
      this.#setOpen(question, true)
      receipt.then(
        (published) => {
          id = published.id
          if (!inbox.leaving.delete(ticket)) return
          if (inbox.end === undefined) inbox.published.set(id, question)
          else question.reject(noMoreAnswers(inbox.end))
        },
        (error: Error) => {
          inbox.leaving.delete(ticket)
          question.reject(error)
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

  #setOpen(question: Question, isOpen: boolean): void {
    const wereAwaited = this.#open.size > 0
    if (isOpen) this.#open.add(question)
    else this.#open.delete(question)
    const areAwaited = this.#open.size > 0
    if (areAwaited !== wereAwaited) this.#needs.awaitAnswers(areAwaited)
  }

  /** Between two sessions there is none, and no inbox. */
  async #publisherWithin(untilMs: number, withinMs: number): Promise<string> {
    await this.#login.pass(untilMs, withinMs)
    return this.#needs.publisher()!
  }

  /** A session that had to begin anew has another one. */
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
    // Those that are leaving hear it with their receipts.
    for (const { reject } of inbox.published.values()) reject(noMoreAnswers(inbox.end))
  }

  /** It has come ahead of what the program has no room for, and will come again with that. */
  cameEarly(answer: Broadcast): void {
    if (this.#inbox !== undefined) this.#answered(answer, this.#inbox)
  }

  /** Anybody can send answers. What nobody here has asked, or what was answered, is dropped. */
  #answered(answer: Broadcast, { leaving, published }: Inbox): void {
    const id = Number(answer.topic!.split('/').at(-1))
    const ticket = this.#needs.ticketOf(id)
    const question = published.get(id) ?? (ticket === undefined ? undefined : leaving.get(ticket))
    published.delete(id)
    if (ticket !== undefined) leaving.delete(ticket)
    question?.resolve(answer)
  }

  async #answerFrom(answers: Subscription, inbox: Inbox): Promise<string> {
    try {
      for await (const answer of answers) this.#answered(answer, inbox)
      return 'the connection was closed'
    } catch (error) {
      // Nobody may read the inbox of a session that is no more.
      if (this.#needs.publisher() !== inbox.publisher) return 'the session was replaced'
      return (error as Error).message
    }
  }
}

const noMoreAnswers = (why: string): Error => new NotAnswered(`the request can no longer be answered: ${why}`)
