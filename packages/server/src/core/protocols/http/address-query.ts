/**
 * Parses query strings such as `/events?subscribe=team/%23`. A `+` that is a whole topic level is the wildcard; any
 * other is a form-encoded space.
 */

/** All values of a parameter, in order. Undefined: invalid percent-encoding. */
export function valuesIn(address: string, name: string): readonly string[] | undefined {
  const values: string[] = []
  for (const [key, text] of pairsIn(address)) {
    if (key !== name) continue
    const value = decoded(text)
    if (value === undefined) return undefined
    values.push(value)
  }
  return values
}

/** The parameters that a route takes. */
export interface RouteParameters {
  readonly single: readonly string[]
  readonly repeatable?: readonly string[]
  /** Those that stock clients add by themselves. They may be repeated, and an error does not suggest them. */
  readonly unlisted?: readonly string[]
}

/** jQuery adds `_` to defeat caches. */
const onEveryRoute = ['access_token', '_']

/**
 * Says which parameter the route cannot honour. Ignoring a misspelt `topic` would broadcast a private message, or leave
 * a stream silent. The answer names no value, since that may be a credential.
 */
export function whyNotParameters(
  address: string,
  { single, repeatable = [], unlisted = [] }: RouteParameters,
): string | undefined {
  const listed = [...repeatable, ...single]
  const seen = new Set<string>()
  for (const [name, text] of pairsIn(address)) {
    if (!listed.includes(name) && !unlisted.includes(name) && !onEveryRoute.includes(name))
      return `unknown parameter ${JSON.stringify(name.slice(0, 64))}: expected ${listed.join(', ')}`
    if (seen.has(name) && single.includes(name)) return `the parameter ${name} is given more than once`
    if (decoded(text) === undefined) return `the parameter ${name} is not percent-encoded UTF-8`
    seen.add(name)
  }
  return undefined
}

/** Clients drop an unescaped `#` and all that follows it, which leaves a filter that matches nothing. */
export function whyCutFilter(address: string): string | undefined {
  return /[?&](topic|subscribe)=[^&]*\/$/.test(address)
    ? 'the filter ends with a slash: write # as %23, or a final slash as %2F'
    : undefined
}

function pairsIn(address: string): (readonly [name: string, text: string])[] {
  const start = address.indexOf('?')
  if (start === -1) return []
  const pairs = address.slice(start + 1).split('&')
  return pairs
    .filter((pair) => pair !== '')
    .map((pair) => {
      const equals = pair.indexOf('=')
      return equals === -1 ? [pair, ''] : [pair.slice(0, equals), pair.slice(equals + 1)]
    })
}

function decoded(text: string): string | undefined {
  const levels = text.split(/(\/|%2f)/i).map((part) => (part === '+' ? part : part.replaceAll('+', ' ')))
  try {
    return decodeURIComponent(levels.join(''))
  } catch {
    // Reject invalid encodings: replacing a partial character would change the topic.
    return undefined
  }
}
