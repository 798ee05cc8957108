/**
 * Keeps this server's entry in the runtime folder while it runs. The entry is rewritten if it disappears, as when a
 * login session ends or an operator cleans up.
 */
import { access } from 'node:fs/promises'
import {
  addLocalServer,
  fileKeyOf,
  entryFileOf,
  removeLocalServer,
  type LocalServer,
} from './local-servers.js'

/** How often the server's entry in the runtime folder is checked. A lower value restores a removed entry sooner. */
const checkEveryMs = 5_000

export interface OwnEntryEvents {
  /** The entry cannot be written. Called after each attempt. */
  onError(error: unknown): void
  /** The entry was missing, or could not be written, and is there now. */
  onReturn(): void
}

export class OwnEntry {
  /** The entry's file, or undefined if the runtime folder has not been usable so far. */
  #path: string | undefined
  #isChecking = false
  #hasLeft = false
  readonly #timer: NodeJS.Timeout

  constructor(
    private readonly server: LocalServer,
    private readonly events: OwnEntryEvents,
  ) {
    this.#enter()
    this.#timer = setInterval(() => void this.#check(), checkEveryMs).unref()
  }

  leave(): void {
    this.#hasLeft = true
    clearInterval(this.#timer)
    removeLocalServer(fileKeyOf(this.server.port, this.server.bindHost))
  }

  /** Checks without blocking the event loop: a disk that hangs must not make the server hang. */
  async #check(): Promise<void> {
    if (this.#isChecking) return
    this.#isChecking = true
    const isThere = this.#path !== undefined && (await exists(this.#path))
    this.#isChecking = false
    if (!isThere && !this.#hasLeft && this.#enter()) this.events.onReturn()
  }

  #enter(): boolean {
    try {
      this.#path = entryFileOf(fileKeyOf(this.server.port, this.server.bindHost))
      addLocalServer(this.server)
      return true
    } catch (error) {
      this.events.onError(error)
      return false
    }
  }
}

async function exists(path: string): Promise<boolean> {
  try {
    await access(path)
    return true
  } catch {
    return false
  }
}
