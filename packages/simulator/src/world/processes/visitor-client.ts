/**
 * A client that only tests logins. It tries each server in turn, including those that lag, have just joined or are
 * partitioned, with the right password, a wrong one or an unknown username. Occasionally it registers a new name, and
 * then logs in elsewhere before the registration can have been replicated. It publishes nothing, and disconnects after
 * each response.
 */
import type { ServerCommand } from '@jwp/protocol'
import { ClientProcess, type ClientWatch } from './client-process.js'
import { Dialler } from './dialler.js'
import type { LineSocket } from './line-socket.js'

/** Longer than a server takes to answer that it cannot decide a login. */
const limitMs = 12_000
const meanPauseMs = 60
const hurriedPauseMs = 2
/** On average, one in this many connections registers a new name. */
const registerEvery = 5

export type VisitKind = 'right' | 'wrong' | 'unknown'

export interface Visit {
  readonly client: VisitorClient
  readonly kind: VisitKind
  readonly endpoint: string
}

/** The additional events that a visitor reports to observers. */
export interface VisitorWatch extends ClientWatch {
  visitBegins(visit: Visit): void
  visitAnswered(visit: Visit, answer: ServerCommand): void
}

export class VisitorClient extends ClientProcess<VisitorWatch> {
  readonly #dialler = new Dialler(this.parts, this.host)
  /** Rises with every connection, so that late timers of an old one do nothing. */
  #generation = 0
  #isRegistered = false
  #names = 1
  #isAtEnd = false

  override whyWaiting(): string | undefined {
    return this.#dialler.socket === undefined ? undefined : 'is visiting'
  }

  override stopPublishing(): void {
    super.stopPublishing()
    this.#isAtEnd = true
  }

  protected override get socket(): LineSocket | undefined {
    return this.#dialler.socket
  }

  protected override begin(): void {
    this.#visit()
  }

  protected override end(): void {
    this.#leave()
  }

  protected override say(): void {
    // This client only tests logins, and publishes nothing.
  }

  get username(): string {
    return `user ${this.options.name}/${this.#names}`
  }

  #visit(): void {
    const { random, observers, queue } = this.parts
    const endpoint = random.pick(this.options.servers)
    const life = ++this.#generation
    let visit: Visit | undefined
    this.#dialler.dial(endpoint, {
      opened: () => (visit = this.#ask(endpoint)),
      line: (text) => {
        const answer = JSON.parse(text) as ServerCommand
        if (visit === undefined) this.#registered(answer)
        else observers.visitAnswered(visit, answer)
        this.#over(life, visit === undefined)
      },
      closed: () => this.#over(life),
      failed: () => this.#over(life),
    })
    queue.after(limitMs, () => this.#over(life))
  }

  /** @returns the login attempt, or undefined if the client registers instead */
  #ask(endpoint: string): Visit | undefined {
    const kind = this.parts.random.pick(['right', 'right', 'wrong', 'unknown'] as const)
    const secret = `secret of ${this.options.name}`
    if (!this.#isRegistered) {
      this.#dialler.send({ command: 'REGISTER', username: this.username, secret })
      return undefined
    }
    const visit: Visit = { client: this, kind, endpoint }
    this.parts.observers.visitBegins(visit)
    this.#dialler.send({
      command: 'LOGIN',
      username: kind === 'unknown' ? `not ${this.username}` : this.username,
      secret: kind === 'wrong' ? 'guess' : secret,
    })
    return visit
  }

  #registered(answer: ServerCommand): void {
    if (answer.command === 'REGISTER_SUCCESS') this.#isRegistered = true
    // No other client uses this name, so if it is taken, an earlier attempt succeeded and its answer was lost.
    else if (answer.command === 'REGISTER_FAILED' && answer.code === 'name-taken') this.#isRegistered = true
  }

  #wantAnotherName(): void {
    this.#names++
    this.#isRegistered = false
  }

  #over(life: number, hurries = false): void {
    if (this.#generation !== life) return
    this.#leave()
    const { queue, random } = this.parts
    queue.after(random.between(0.2, 1.8) * (hurries ? hurriedPauseMs : meanPauseMs), () => {
      if (!this.isAlive || this.#isAtEnd) return
      if (this.#isRegistered && !hurries && random.chance(1 / registerEvery)) this.#wantAnotherName()
      this.#visit()
    })
  }

  #leave(): void {
    this.#generation++
    this.#dialler.close()
  }
}
