import { visibleText } from '@jwp/protocol'

/** Warns about a valid filter that was probably mistyped, because it would silently match nothing. */
export function warnIfLiteral(filter: string): void {
  const why = /\*|(?:^|[/.])>$/.test(filter)
    ? 'the only wildcards are + and #'
    : /^[\s'"‘“]|[\s'"’”]$/.test(filter)
      ? 'its quotes or outer spaces are part of the topic'
      : filter.endsWith('/')
        ? 'add # for the topics below it'
        : undefined
  if (why !== undefined)
    process.stderr.write(`warning: ${visibleText(JSON.stringify(filter))} is taken literally: ${why}\n`)
}
