/**
 * Registers a username, trying each server in turn. Like `register` in the real library, it uses a separate connection,
 * which closes after the response.
 */
import type { ServerCommand } from '@jwp/protocol'
import type { WorldParts } from '../world-parts.js'
import type { Account } from './account.js'
import { Dialler } from './dialler.js'

const retryMs = 150

export class Registration {
  readonly #parts: WorldParts
  readonly #dialler: Dialler
  readonly #account: Account
  readonly #servers: () => readonly string[]
  readonly #done: () => void
  #attempt = 0
  #isOver = false

  /** @param done called once, when the name belongs to the user */
  constructor(
    parts: WorldParts,
    host: string,
    account: Account,
    servers: () => readonly string[],
    done: () => void,
  ) {
    this.#parts = parts
    this.#dialler = new Dialler(parts, host)
    this.#account = account
    this.#servers = servers
    this.#done = done
    this.#ask()
  }

  /** Aborts the registration, as if the client process were killed. */
  crash(): void {
    this.#isOver = true
    this.#dialler.crash()
  }

  #ask(): void {
    const servers = this.#servers()
    const { username, secret } = this.#account
    this.#dialler.dial(servers[this.#attempt++ % servers.length]!, {
      opened: () => this.#dialler.send({ command: 'REGISTER', username, secret }),
      line: (text) => this.#answered(JSON.parse(text) as ServerCommand),
      closed: () => {
        // Perhaps the request arrived, and only the answer was lost.
        this.#account.state = 'asked'
        this.#askLater()
      },
      failed: () => this.#askLater(),
    })
  }

  #askLater(): void {
    const { queue, random } = this.#parts
    queue.after(random.between(0.5, 1.5) * retryMs, () => {
      if (!this.#isOver) this.#ask()
    })
  }

  #answered(answer: ServerCommand): void {
    const isAnswered =
      answer.command === 'REGISTER_SUCCESS' ||
      (answer.command === 'REGISTER_FAILED' && answer.code !== 'outcome-unknown')
    if (!isAnswered) {
      this.#askLater()
      return this.#dialler.close()
    }
    // No other client wants this name: if it is taken, an earlier attempt of this one has succeeded.
    this.#account.state = 'owned'
    this.#isOver = true
    this.#dialler.close()
    this.#done()
  }
}
