/**
 * Parses query strings such as `/events?subscribe=team/%23`. A `+` that is a whole topic level is the wildcard; any
 * other is a form-encoded space.
 */

/** All values of a parameter, in order. Undefined: invalid percent-encoding. */
export function valuesIn(address: string, name: string): readonly string[] | undefined {
  const start = address.indexOf('?')
  if (start === -1) return []
  const values: string[] = []
  for (const pair of address.slice(start + 1).split('&')) {
    const equals = pair.indexOf('=')
    const key = equals === -1 ? pair : pair.slice(0, equals)
    if (key !== name) continue
    const value = decoded(equals === -1 ? '' : pair.slice(equals + 1))
    if (value === undefined) return undefined
    values.push(value)
  }
  return values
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
