/** Topic filter matching, implemented independently of the server's code. */

/** Matches level by level, as specified in docs/reference/client-protocol.md. */
function matchesLevels([chosen, ...others]: readonly string[], [level, ...rest]: readonly string[]): boolean {
  if (chosen === '#') return true
  if (chosen === undefined || level === undefined) return chosen === level
  return (chosen === '+' || chosen === level) && matchesLevels(others, rest)
}

/** An undefined filter matches only broadcasts, which have no topic. */
export function matchesTopic(filter: string | undefined, topic: string | undefined): boolean {
  if (filter === undefined || topic === undefined) return filter === topic
  // A leading wildcard does not match a topic that begins with `$`.
  return (
    !(topic.startsWith('$') && /^[+#]/.test(filter)) && matchesLevels(filter.split('/'), topic.split('/'))
  )
}
