/** Suggests a correction for a mistyped command or flag. */
import leven from 'leven'

/** Returns the closest known name, or undefined if none is close enough to suggest a typo. */
export function didYouMean(typed: string, known: readonly string[]): string | undefined {
  const word = typed.toLowerCase()
  let best: { name: string; distance: number } | undefined
  for (const name of known) {
    const distance = leven(word, name.toLowerCase(), { maxDistance: 4 })
    if (distance < (best?.distance ?? Infinity)) best = { name, distance }
  }
  // A prefix of two or more characters also matches, whatever its edit distance.
  const beginning = word.length > 1 ? known.find((name) => name.toLowerCase().startsWith(word)) : undefined
  if (best !== undefined && best.distance <= Math.min(3, Math.max(1, Math.floor(best.name.length / 2))))
    return best.name
  return beginning
}
