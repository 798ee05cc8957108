import { visibleText } from '@jwp/protocol'
import { oddSpaceIn } from '@jwp/protocol/internal'

const doubts: readonly (readonly [RegExp, string])[] = [
  [/\*|(?:^|[/.])>$/, 'the only wildcards are + and #'],
  [/^[\s'"‘“]|[\s'"’”]$/, 'its quotes or outer spaces are part of the topic'],
  [/\/$/, 'add # for the topics below it'],
  [/[,;] |\/.*[,;].*\//, 'it is one filter, not a list'],
  [/\$\{\w+\}|\/\$(?!SYS\b)[A-Z_]{2,}(?:\/|$)/, 'variables are not expanded'],
]

/** Warns about a valid filter that was probably mistyped, because it would silently match nothing. */
export function warnIfLiteral(filter: string): void {
  const odd = oddSpaceIn(filter)
  const why = odd ? `it contains ${odd.name}` : doubts.find(([pattern]) => pattern.test(filter))?.[1]
  if (why !== undefined)
    process.stderr.write(`warning: ${visibleText(JSON.stringify(filter))} is taken literally: ${why}\n`)
}
