/** Decodes bytes for checkers, which have no `Platform`. Everything that they look for is ASCII. */

/** Avoids spread syntax, which costs an iterator step per byte. */
export const asciiOf = (bytes: Uint8Array): string =>
  Reflect.apply(String.fromCharCode, undefined, bytes) as string

const parsed = new WeakMap<Uint8Array, unknown>()

/** Models read a log from its beginning again and again, so each body is parsed once. The value must not be changed. */
export function jsonOf(body: Uint8Array): unknown {
  let value = parsed.get(body)
  if (value === undefined) parsed.set(body, (value = JSON.parse(asciiOf(body))))
  return value
}
