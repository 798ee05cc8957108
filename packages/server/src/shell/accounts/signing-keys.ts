/**
 * The issuer's current keys, from a file or a JWKS URL. They are reloaded when a login finds them stale, or brings a token
 * that none of them has signed. While the source fails, the last good keys stay in force.
 */
import { readFileSync, statSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js'
import { secretUrl } from '@jwp/protocol/options'
import { keySetFrom, type KeySet } from './key-set.js'
import { requestText } from './request-text.js'

export interface SigningKeysOptions {
  /** A path or a URL. */
  readonly location: string
  readonly timeoutMs: number
  readonly warn: (info: string) => void
  readonly nowMs?: () => number
}

interface KeySource {
  readonly load: () => Promise<string>
  readonly maxAgeMs: number
  /** The sustained rate of reloads is one in this time, after a burst of `reloadBurst`. */
  readonly reloadEveryMs: number
}

const reloadBurst = 3
/** Room for some hundreds of keys with their certificate chains. */
const maxKeySetBytes = 1_048_576

export class SigningKeys {
  readonly #source: KeySource
  readonly #warn: (info: string) => void
  readonly #nowMs: () => number
  #keys: KeySet | undefined
  /** The text last loaded from the file or URL. Keys set by `replace` stay in force until it changes. */
  #text: string | undefined
  #loadedMs = -Infinity
  /** When the rate limit has recovered from all reloads so far. */
  #recoveredMs = -Infinity
  #loading: Promise<void> | undefined
  #isFailing = false

  /** @throws Error when the file has no public key, or the URL is insecure. An unreachable URL is no error. */
  constructor({ location, timeoutMs, warn, nowMs = () => performance.now() }: SigningKeysOptions) {
    this.#warn = warn
    this.#nowMs = nowMs
    if (/^https?:\/\//i.test(location)) {
      this.#source = urlSource(location, timeoutMs)
      return
    }
    const text = legacyHookDecode(readFileSync(location))
    this.#take(text)
    // Reload only regular files. The path may be a pipe, which can be read only once.
    const load = statSync(location).isFile()
      ? async () => legacyHookDecode(await readFile(location))
      : () => Promise.resolve(text)
    this.#source = { load, maxAgeMs: 1_000, reloadEveryMs: 0 }
  }

  /** @throws Error when the text has no public key; the keys stay as they were then */
  replace(text: string): void {
    this.#keys = keySetFrom(text)
  }

  async current(): Promise<KeySet | undefined> {
    if (this.#nowMs() - this.#loadedMs < this.#source.maxAgeMs) return this.#keys
    const loading = this.reload()
    // Logins do not wait for a source that is known to be down.
    if (!this.#isFailing || this.#keys === undefined) await loading
    return this.#keys
  }

  /** True: the last reload failed, so the issuer may have keys that are unknown here. */
  get isFailing(): boolean {
    return this.#isFailing
  }

  /** Reloads the keys, or waits for a reload in progress. Does nothing if the rate limit is exceeded. Never rejects. */
  async reload(): Promise<KeySet | undefined> {
    const { reloadEveryMs } = this.#source
    const nowMs = this.#nowMs()
    if (this.#loading === undefined && this.#recoveredMs - nowMs <= (reloadBurst - 1) * reloadEveryMs) {
      this.#recoveredMs = Math.max(this.#recoveredMs, nowMs) + reloadEveryMs
      this.#loading = this.#load().finally(() => (this.#loading = undefined))
    }
    await this.#loading
    return this.#keys
  }

  async #load(): Promise<void> {
    try {
      this.#take(await this.#source.load())
      if (this.#isFailing) this.#warn('the keys of --auth-jwt-key can be loaded again')
      this.#isFailing = false
    } catch (error) {
      const why = (error as Error).message
      if (!this.#isFailing)
        this.#warn(`the keys of --auth-jwt-key cannot be loaded (${why}); known keys stay in force`)
      this.#isFailing = true
    }
  }

  #take(text: string): void {
    if (text !== this.#text) this.replace(text)
    this.#text = text
    this.#loadedMs = this.#nowMs()
  }
}

/** The cache of `jose` is not used: it neither limits failed fetches nor serves known keys during an outage. */
function urlSource(url: string, timeoutMs: number): KeySource {
  const complaint = secretUrl.complaint(url)
  if (complaint !== undefined) throw new Error(`a JWKS URL must be ${complaint}`)
  const accept = 'application/json, application/jwk-set+json'
  const load = (): Promise<string> =>
    requestText(url, { accept, withinMs: timeoutMs, maxBytes: maxKeySetBytes })
  return { load, maxAgeMs: 300_000, reloadEveryMs: 5_000 }
}
