/** Characters that look like a space or like nothing, and come with text that is pasted from a page or a document. */

const odd = /(?! )[\p{Zs}\p{Zl}\p{Zp}\u00ad\u200b\u2060\ufeff]/u

const names: readonly (readonly [RegExp, string])[] = [
  [/[\u00a0\u2007\u202f]/, 'a non-breaking space'],
  [/[\u200b\u2060\ufeff]/, 'a zero-width space'],
  [/\u00ad/, 'a soft hyphen'],
]

/** Names the first such character, as in `a non-breaking space (U+00A0)`. Its column counts from 1. */
export function oddSpaceIn(text: string): { readonly name: string; readonly column: number } | undefined {
  const match = odd.exec(text)
  if (match === null) return undefined
  const [, name = 'an unusual space'] = names.find(([pattern]) => pattern.test(match[0])) ?? []
  const code = match[0].charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')
  return { name: `${name} (U+${code})`, column: match.index + 1 }
}

/** Adds to an error message about this text what a reader cannot see in it. */
export function withOddSpace(message: string, text: string): string {
  const found = oddSpaceIn(text)
  return found === undefined ? message : `${message}; it contains ${found.name}`
}
