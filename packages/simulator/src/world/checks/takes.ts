/** Whether a filter takes a topic, written apart from the servers' own code. */

/** The words of docs/reference/client-protocol.md, level by level. */
function isChosen([chosen, ...others]: readonly string[], [level, ...rest]: readonly string[]): boolean {
  if (chosen === '#') return true
  if (chosen === undefined || level === undefined) return chosen === level
  return (chosen === '+' || chosen === level) && isChosen(others, rest)
}

/** Without a filter: what has no topic. */
export function takes(filter: string | undefined, topic: string | undefined): boolean {
  if (filter === undefined || topic === undefined) return filter === topic
  // At the beginning a wildcard does not stand for what begins with a dollar.
  return !(topic.startsWith('$') && /^[+#]/.test(filter)) && isChosen(filter.split('/'), topic.split('/'))
}
