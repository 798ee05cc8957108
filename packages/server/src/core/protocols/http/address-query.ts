/**
 * What the address of a request asks for: `/events?subscribe=team/%23`. Forms write a space as `+`, and filters have it
 * as a wildcard. Both are understood: a `+` that is a whole level is the wildcard, any other one is a space.
 */

/** All values of this name, in their order. Undefined: one of them is not written as addresses are. */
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
    // Half a character would make another topic of it.
    return undefined
  }
}
