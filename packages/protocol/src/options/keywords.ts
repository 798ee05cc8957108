/** The keyword that was meant, in whatever letter case and with whatever outer spaces it was typed. */
export function keywordOf<Word extends string>(words: readonly Word[], typed: unknown): Word | undefined {
  const meant = typeof typed === 'string' ? typed.trim().toLowerCase() : undefined
  return words.find((word) => word === typed) ?? words.find((word) => word.toLowerCase() === meant)
}
