/** The public keys in a file or a JWKS response: PEM keys and certificates, a JWKS, or a single JWK. */
import { createPublicKey, type webcrypto } from 'node:crypto'

type JsonWebKey = webcrypto.JsonWebKey & { readonly kid?: string }

/** A non-empty list of public keys. */
export type KeySet = readonly JsonWebKey[]

const onlyPublic = 'it contains a private key: pass only the public key'
const pemBlock = /-----BEGIN ((?:RSA )?PUBLIC KEY|CERTIFICATE)-----([^-]*)-----END \1-----/g

/** @throws Error that says why the text cannot be used */
export function keySetFrom(text: string): KeySet {
  // A byte order mark counts as white space.
  const trimmed = text.trim()
  return trimmed.startsWith('{') ? keysInJson(trimmed) : keysInPem(trimmed)
}

function keysInJson(text: string): KeySet {
  const json = JSON.parse(text) as { keys?: unknown; kty?: unknown }
  const keys = json.kty === undefined ? json.keys : [json]
  if (!Array.isArray(keys)) throw new Error('it is JSON but not a JWKS')
  // RFC 7517, section 5: keys of unknown types are ignored.
  const usable = (keys as JsonWebKey[]).filter(isKey)
  if (usable.some((key) => 'd' in key)) throw new Error(onlyPublic)
  if (usable.length === 0) throw new Error('it is JSON but not a JWKS')
  return usable
}

function isKey(key: JsonWebKey): boolean {
  try {
    createPublicKey({ key, format: 'jwk' })
    return true
  } catch {
    return false
  }
}

function keysInPem(text: string): KeySet {
  if (text.includes('PRIVATE KEY')) throw new Error(onlyPublic)
  const blocks = [...text.matchAll(pemBlock)]
  if (blocks.length === 0) throw new Error('it is neither PEM nor a set of keys (JWKS)')
  if (blocks.length < text.split(/-----BEGIN (?:(?:RSA )?PUBLIC KEY|CERTIFICATE)/).length - 1)
    throw new Error('one of its PEM blocks is incomplete')
  return blocks.map(([, label, body = '']) => {
    const lines = body.trim().replace(/\s+/g, '\n')
    const pem = `-----BEGIN ${label}-----\n${lines}\n-----END ${label}-----\n`
    return createPublicKey(pem).export({ format: 'jwk' })
  })
}
