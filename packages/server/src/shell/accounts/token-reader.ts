/** Says who has a signed token (JWT), by the public key of whoever signs them: nobody need be asked. */
import { createPublicKey, type JsonWebKey } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { loadJose, type KeyFinder } from './load-jose.js'
import { nameFrom, rulesFrom, type AccountAnswer } from './read-account.js'

export interface TokenSettings {
  readonly keyFile: string
  readonly issuer: string | undefined
  readonly audience: string | undefined
  /** The claim that is the user name. */
  readonly nameClaim: string
}

/** Those of key pairs. A shared secret would let every server make tokens. */
const algorithms = ['RS', 'PS', 'ES'].flatMap((kind) => [256, 384, 512].map((bits) => `${kind}${bits}`))
const onlyPublic = 'it has a private key: servers need the public one, and nothing more'
/** The clocks of two machines may differ by so much, in seconds. */
const toleranceSeconds = 5

export class TokenReader {
  readonly #jose = loadJose()
  readonly #settings: TokenSettings
  #keys: KeyFinder

  /** @throws Error when the file has no public key */
  constructor(settings: TokenSettings) {
    this.#settings = settings
    this.#keys = this.#keysFrom(readFileSync(settings.keyFile, 'utf8'))
  }

  /** @throws Error when the text has no public key; the keys stay as they were then */
  renewKeys(text: string): void {
    this.#keys = this.#keysFrom(text)
  }

  async read(token: string, unixMs: number): Promise<AccountAnswer> {
    const { issuer, audience, nameClaim } = this.#settings
    try {
      const { payload } = await this.#jose.jwtVerify(token, this.#keys, {
        algorithms: [...algorithms, 'EdDSA', 'Ed25519'],
        // One without an end could not be taken back by anybody.
        requiredClaims: ['exp', nameClaim],
        clockTolerance: toleranceSeconds,
        currentDate: new Date(unixMs),
        ...(issuer === undefined ? {} : { issuer }),
        ...(audience === undefined ? {} : { audience }),
      })
      return {
        ok: true,
        username: nameFrom(payload[nameClaim]),
        rules: rulesFrom(payload['jwp_permissions']),
        validMs: Math.max(0, (Number(payload['exp']) + toleranceSeconds) * 1_000 - unixMs),
      }
    } catch (error) {
      return { ok: false, info: `the token is not good: ${wordsFor(error as TokenError)}` }
    }
  }

  #keysFrom(text: string): KeyFinder {
    if (text.trimStart().startsWith('{')) {
      const { keys } = JSON.parse(text) as { keys?: JsonWebKey[] }
      if (!Array.isArray(keys) || keys.length === 0) throw new Error('it is JSON, and no set of keys')
      for (const key of keys) {
        if ('d' in key) throw new Error(onlyPublic)
        createPublicKey({ key, format: 'jwk' })
      }
      return this.#jose.createLocalJWKSet({ keys })
    }
    if (text.includes('PRIVATE KEY')) throw new Error(onlyPublic)
    if (!text.includes('-----BEGIN')) throw new Error('it is neither PEM nor a set of keys (JWKS)')
    const key = createPublicKey(text)
    return () => Promise.resolve(key)
  }
}

/** Of the library; our own have no code. */
interface TokenError extends Error {
  readonly code?: string
  readonly claim?: string
}

/** In few words, and without what is in the token. */
function wordsFor({ code, claim, message }: TokenError): string {
  switch (code) {
    case undefined:
      return message
    case 'ERR_JWT_EXPIRED':
      return 'it has expired'
    case 'ERR_JWT_CLAIM_VALIDATION_FAILED':
      return `its ${claim} is missing, or another one than here`
    default:
      return 'it is not signed with a key of this network'
  }
}
