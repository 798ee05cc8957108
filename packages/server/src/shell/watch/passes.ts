/**
 * Who may see the live page from where no address says it: a program of this machine gets a code that is good for half
 * a minute and once, and a browser trades it for a pass.
 */
import { randomBytes } from 'node:crypto'

const usualCodeLifeMs = 30_000
const mostCodes = 100
const mostPasses = 1_000

export class Passes {
  /** Until when, by code. */
  readonly #codes = new Map<string, number>()
  /** Oldest first. */
  readonly #passes = new Set<string>()

  constructor(private readonly codeLifeMs = usualCodeLifeMs) {}

  newCode(): string {
    if (this.#codes.size >= mostCodes) this.#codes.delete([...this.#codes.keys()][0]!)
    const code = randomBytes(16).toString('base64url')
    this.#codes.set(code, performance.now() + this.codeLifeMs)
    return code
  }

  /** Undefined: the code is none, was used, or is too old. */
  trade(code: string): string | undefined {
    const untilMs = this.#codes.get(code)
    this.#codes.delete(code)
    if (untilMs === undefined || untilMs < performance.now()) return undefined
    if (this.#passes.size >= mostPasses) this.#passes.delete([...this.#passes][0]!)
    const pass = randomBytes(32).toString('base64url')
    this.#passes.add(pass)
    return pass
  }

  /** The token for which they were given holds no more. */
  withdraw(): void {
    this.#codes.clear()
    this.#passes.clear()
  }

  has(pass: string | undefined): boolean {
    return pass !== undefined && this.#passes.has(pass)
  }
}
