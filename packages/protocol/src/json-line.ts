/** Encodes a server's commands as JSON lines. */

/** Like JSON.stringify, but escapes the Unicode characters that some readers treat as line breaks. */
export function jsonForOneLine(value: unknown): string {
  return JSON.stringify(value).replace(
    /[\u0085\u2028\u2029]/g,
    (separator) => `\\u${separator.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}

/** A faster `jsonForOneLine` for names, which appear in every delivered line and rarely need escaping. */
export function nameForOneLine(name: string): string {
  return plainText.test(name) ? `"${name}"` : jsonForOneLine(name)
}

/** Printable ASCII without `"` and `\\`. */
const plainText = /^[ !#-[\]-~]*$/

/**
 * Encodes a command with its newline. Names may contain any character, since older releases registered names that are
 * now refused.
 */
export function commandLine(command: object): string {
  return `${jsonForOneLine(command)}\n`
}
