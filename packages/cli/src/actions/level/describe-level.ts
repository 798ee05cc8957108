import { lowestLevel } from '@jwp/protocol/internal'
import type { LevelAnswer } from '@jwp/server/internal'
import { plain } from '../../shared/terminal/palette.js'
import { textColumns } from '../../shared/terminal/text-columns.js'

/** The output of `jwp level`: the level, the version of each server, and the next step of an upgrade. */
export function describeLevel({ level, speaks, behind, newest, servers, unanswered }: LevelAnswer): string {
  const rows = [
    ...servers.map(({ name, version, speaks: own }) => [name, `jwp ${version}`, `supports level ${own}`]),
    ...unanswered.map(({ server, reason }) => [server, 'unknown', reason]),
  ].map((row) => row.map((text) => ({ text })))
  const lines = [
    `The cluster is at feature level ${level}.`,
    ...textColumns(rows, plain).map((line) => `  ${line}`),
  ]
  if (behind.length > 0)
    lines.push(`Servers without support for level ${newest}: ${behind.join(', ')}. Upgrade JWP on them.`)
  // Servers that support only the lowest level or less raise no level by themselves.
  const when =
    speaks > lowestLevel
      ? 'within a minute, unless they run with --level keep'
      : 'when the first of them is upgraded'
  if (speaks > level)
    lines.push(
      `All ${unanswered.length > 0 ? 'connected ' : ''}servers support level ${speaks}. It turns on ${when}, or now with "jwp level ${speaks}". Older versions can then no longer join.`,
    )
  return lines.join('\n')
}
