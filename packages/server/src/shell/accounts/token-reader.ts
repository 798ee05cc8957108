/** Verifies a signed token (JWT) with its issuer's public keys, and returns its user. */
import type { KeySet } from './key-set.js'
import { loadJose, type Claims, type KeyFinder } from './load-jose.js'
import { nameFrom, rulesFrom, type AccountAnswer } from './read-account.js'
import type { SigningKeys } from './signing-keys.js'

export interface TokenSettings {
  readonly keys: SigningKeys
  readonly issuer: string | undefined
  readonly audience: string | undefined
  /** The claim that is the user name. */
  readonly nameClaim: string
}

/** Only asymmetric algorithms: a shared secret would let every server issue tokens. */
const algorithms = ['RS', 'PS', 'ES']
  .flatMap((kind) => [256, 384, 512].map((bits) => `${kind}${bits}`))
  .concat('EdDSA', 'Ed25519')
/** The issuer's clock may be ahead by this much: a fresh token must work at once. */
const notBeforeSkewSeconds = 60
/** A token is accepted for this long after `exp`. */
const graceMs = 5_000
const expired = 'it has expired'

export class TokenReader {
  readonly #jose = loadJose()
  readonly #finders = new WeakMap<KeySet, readonly KeyFinder[]>()

  constructor(private readonly settings: TokenSettings) {}

  /** @throws Error when the text has no public key; the keys stay as they were then */
  renewKeys(text: string): void {
    this.settings.keys.replace(text)
  }

  /** Rejects when the issuer's keys are unavailable: the token may be valid. */
  async read(token: string, unixMs: number): Promise<AccountAnswer> {
    const { keys } = this.settings
    const algorithm = this.#algorithmOf(token)
    if (algorithm !== undefined && !algorithms.includes(algorithm))
      return rejection(whyUnsupported(algorithm))
    const known = await keys.current()
    let answer = await this.#readWith(known, token, unixMs)
    if (answer === undefined && algorithm !== undefined) {
      const reloaded = known === undefined ? known : await keys.reload()
      if (reloaded !== known) answer = await this.#readWith(reloaded, token, unixMs)
      if (answer === undefined && keys.isFailing) throw new Error('the keys for tokens cannot be loaded')
    }
    return answer ?? rejection('it is not signed with a trusted key')
  }

  #algorithmOf(token: string): string | undefined {
    try {
      const { alg } = this.#jose.decodeProtectedHeader(token)
      return typeof alg === 'string' ? alg : undefined
    } catch {
      return undefined
    }
  }

  /** Verifies the token, or returns undefined if none of these keys has signed it. */
  async #readWith(
    keys: KeySet | undefined,
    token: string,
    unixMs: number,
  ): Promise<AccountAnswer | undefined> {
    const { issuer, audience, nameClaim } = this.settings
    for (const finder of keys === undefined ? [] : this.#findersOf(keys)) {
      try {
        const { payload } = await this.#jose.jwtVerify(token, finder, {
          algorithms,
          // A token without an expiry could never be revoked.
          requiredClaims: ['exp', nameClaim],
          clockTolerance: notBeforeSkewSeconds,
          currentDate: new Date(unixMs),
          ...(issuer === undefined ? {} : { issuer }),
          ...(audience === undefined ? {} : { audience }),
        })
        return this.#answerFrom(payload, unixMs)
      } catch (error) {
        const why = whyRejected(error as TokenError)
        if (why !== undefined) return rejection(why)
      }
    }
    return undefined
  }

  #answerFrom(claims: Claims, unixMs: number): AccountAnswer {
    const validMs = Math.floor(Number(claims['exp']) * 1_000 + graceMs - unixMs)
    if (validMs <= 0) return rejection(expired)
    // RFC 7519, section 4.1.3. The library checks the claim only against a given audience.
    if (this.settings.audience === undefined && claims['aud'] !== undefined)
      return rejection('it has an aud claim, but the server has no --auth-jwt-audience to match it')
    try {
      const username = nameFrom(claims[this.settings.nameClaim])
      return { ok: true, username, rules: rulesFrom(claims), validMs, graceMs }
    } catch (error) {
      return rejection((error as Error).message)
    }
  }

  /**
   * One finder per key, since several keys may fit a token's header. A key without an id, as from PEM, fits any `kid`.
   */
  #findersOf(keys: KeySet): readonly KeyFinder[] {
    const finders =
      this.#finders.get(keys) ??
      keys.map((key): KeyFinder => {
        const find = this.#jose.createLocalJWKSet({ keys: [key] })
        return key.kid === undefined ? (header) => find({ ...header, kid: undefined }) : find
      })
    this.#finders.set(keys, finders)
    return finders
  }
}

const rejection = (why: string): AccountAnswer => ({
  ok: false,
  info: `the token is not good: ${why}`,
  code: 'bad-token',
})

function whyUnsupported(algorithm: string): string {
  const name = /^[\w-]{1,16}$/.test(algorithm) ? ` ${algorithm}` : ''
  return `its algorithm${name} is not supported: sign it with a private key (RS256, ES256 or EdDSA), or replace --auth-jwt-key with --auth-url`
}

interface TokenError extends Error {
  readonly code?: string
  readonly claim?: string
  readonly reason?: string
}

/** The reason for a rejection, without any of the token's content. Undefined: the signature was not verified. */
function whyRejected({ code, claim, reason }: TokenError): string | undefined {
  if (code === 'ERR_JWT_EXPIRED') return expired
  if (code !== 'ERR_JWT_CLAIM_VALIDATION_FAILED') return undefined
  if (claim === 'nbf' && reason === 'check_failed') return 'it is not valid yet: check the clocks'
  const setting = claim === 'aud' ? ' --auth-jwt-audience' : claim === 'iss' ? ' --auth-jwt-issuer' : ''
  return `its ${claim} claim is missing or does not match${setting}`
}
