/** Formats values for error messages. */

const longestShown = 60

/** A recognisable form of the value, truncated if long. */
export function shown(value: unknown): string {
  const text =
    value === null || (typeof value !== 'object' && typeof value !== 'string' && typeof value !== 'function')
      ? String(value)
      : typeof value === 'function'
        ? 'a function'
        : jsonOf(value)
  return text.length > longestShown ? `${text.slice(0, longestShown)}…` : text
}

function jsonOf(value: unknown): string {
  try {
    return JSON.stringify(value)
  } catch {
    return 'an object'
  }
}
