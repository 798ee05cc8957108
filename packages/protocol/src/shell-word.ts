/** Quotes text for a POSIX shell if it needs that, so that a suggested command is safe to paste. */
export function shellWord(text: string): string {
  return /^[\w./:@%+,-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`
}
