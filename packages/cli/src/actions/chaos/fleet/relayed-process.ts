/** A server or clock process that can be killed and restarted behind the same relay. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Relay } from '@jwp/transport'
import { JwpProcess, type JwpProcessOptions } from '../../../shared/cluster/jwp-process.js'

/** Timeout for a graceful exit. It exceeds the server's own shutdown timeout. */
const leaveLimitMs = 6_000
/** Attempts to reopen the relay's port, which another connection may occupy briefly. */
const portTries = 100

export class RelayedProcess {
  readonly name: string
  readonly #relay: Relay
  #process: JwpProcess | undefined
  #isMeantToRun = false
  /** The process that was last stopped on purpose. Its failure to start listening is not an error. */
  #ended: JwpProcess | undefined
  readonly #onUnexpectedEnd: (name: string) => void

  constructor(name: string, relay: Relay, onUnexpectedEnd: (name: string) => void) {
    this.name = name
    this.#relay = relay
    this.#onUnexpectedEnd = onUnexpectedEnd
  }

  get isRunning(): boolean {
    return this.#isMeantToRun
  }

  get pid(): number | undefined {
    return this.#process?.pid
  }

  /** Resolves when the process is listening, or has been killed during start-up. */
  async start(options: JwpProcessOptions): Promise<void> {
    const child = new JwpProcess(options)
    this.#process = child
    this.#isMeantToRun = true
    void child.ended.then(() => {
      if (this.#process !== child || !this.#isMeantToRun) return
      this.#isMeantToRun = false
      this.#relay.refuse()
      this.#onUnexpectedEnd(this.name)
    })
    try {
      await child.listening
    } catch (error) {
      if (this.#ended !== child) throw error
    }
    // Keep the relay closed if the process was killed during start-up.
    if (this.#process === child && this.#isMeantToRun) await this.#acceptAgain()
  }

  /** Sends SIGKILL. The relay then refuses connections, as a dead process's port would. */
  async kill(): Promise<void> {
    this.#end()
    this.#relay.refuse()
    this.#process?.kill()
    await this.#process?.ended
  }

  /** Sends SIGTERM and waits for the process to exit. */
  async leave(): Promise<void> {
    this.#end()
    await this.#process?.leave(leaveLimitMs)
    this.#relay.refuse()
  }

  pause(): void {
    this.#process?.pause()
  }

  resume(): void {
    this.#process?.resume()
  }

  dropConnections(isChosen?: (from: string) => boolean): void {
    this.#relay.dropConnections(isChosen)
  }

  /** Kills the process and closes its relay, without waiting. */
  endAtOnce(): void {
    this.#end()
    this.#process?.kill()
    this.#relay.close()
  }

  #end(): void {
    this.#isMeantToRun = false
    this.#ended = this.#process
  }

  async #acceptAgain(): Promise<void> {
    for (let tried = 1; ; tried++) {
      try {
        return await this.#relay.accept()
      } catch (error) {
        if (tried === portTries) throw error
        await sleep(20)
      }
    }
  }
}
