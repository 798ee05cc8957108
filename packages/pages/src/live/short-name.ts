/** Servers without a name of their own are called by their address. On one machine the port tells them apart. */
export const shortName = (name: string): string =>
  /^(?:localhost|127\.0\.0\.1|\[?::1\]?):(\d+)$/.exec(name)?.[1] ?? name

const labelLength = 6

/** A label that fits a server's circle. For a long name, it is the part that differs from the other names. */
export function labelOf(name: string, all: readonly string[]): string {
  if (shortName(name).length <= labelLength) return shortName(name)
  const wordsOf = (text: string): string[] => text.split(/(?<=[.:_-])/)
  const others = all.filter((other) => other !== name).map(wordsOf)
  const words = wordsOf(name)
  const differs = (word: string, at: number): boolean => others.some((other) => other.at(at) !== word)
  const from = Math.max(0, words.findIndex(differs))
  const to = words.findLastIndex((word, k) => differs(word, k - words.length))
  const part = words
    .slice(from, to < from ? undefined : to + 1)
    .join('')
    .replace(/[.:_-]$/, '')
  if (part.length <= labelLength) return part
  const start = part.slice(0, labelLength - 1)
  const isShared = others.some((other) => other.slice(from).join('').startsWith(start))
  return isShared ? `…${part.slice(1 - labelLength)}` : `${start}…`
}
