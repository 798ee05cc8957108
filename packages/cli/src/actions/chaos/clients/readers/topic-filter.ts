/** Topic filter matching (docs/build/topics.md), implemented independently of the server's, which is under test. */
export function matches(filter: string, topic: string): boolean {
  const wanted = filter.split('/')
  const levels = topic.split('/')
  for (const [at, level] of wanted.entries()) {
    if (level === '#') return levels.length >= at
    if (levels[at] === undefined || (level !== '+' && level !== levels[at])) return false
  }
  return wanted.length === levels.length
}

export const matchesAny = (filters: readonly string[], topic: string): boolean =>
  filters.some((filter) => matches(filter, topic))
