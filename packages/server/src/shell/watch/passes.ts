/**
 * Access to the live page without a token in the browser: the operator gets a single-use code that expires after half a
 * minute, and the page trades it for a pass.
 */
import { randomBytes } from 'node:crypto'

/** `status`: only the tree. `operator`: also clients, topics and groups, with their payloads and actions. */
export type Scope = 'status' | 'operator'

const usualCodeLifeMs = 30_000
const maxCodes = 100
const maxPasses = 1_000

export class Passes {
  readonly #codes = new Map<string, { readonly untilMs: number; readonly scope: Scope }>()
  /** The access tokens (passes) issued to browsers, with their scopes, oldest first. */
  readonly #passes = new Map<string, Scope>()

  constructor(private readonly codeLifeMs = usualCodeLifeMs) {}

  newCode(scope: Scope = 'status'): string {
    if (this.#codes.size >= maxCodes) this.#codes.delete([...this.#codes.keys()][0]!)
    const code = randomBytes(16).toString('base64url')
    this.#codes.set(code, { untilMs: performance.now() + this.codeLifeMs, scope })
    return code
  }

  /** Exchanges a code for a pass. Returns undefined if the code is unknown, used or expired. */
  trade(code: string): string | undefined {
    const issued = this.#codes.get(code)
    this.#codes.delete(code)
    if (issued === undefined || issued.untilMs < performance.now()) return undefined
    if (this.#passes.size >= maxPasses) this.#passes.delete([...this.#passes.keys()][0]!)
    const pass = randomBytes(32).toString('base64url')
    this.#passes.set(pass, issued.scope)
    return pass
  }

  /** Revokes all codes and passes, when the operator token has been replaced. */
  withdraw(): void {
    this.#codes.clear()
    this.#passes.clear()
  }

  has(pass: string | undefined): boolean {
    return pass !== undefined && this.#passes.has(pass)
  }

  isOperator(pass: string | undefined): boolean {
    return pass !== undefined && this.#passes.get(pass) === 'operator'
  }
}
