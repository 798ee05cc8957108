/** `jwp history`: prints pages of past messages. */
import type { Broadcast, Connection, HistoryOptions, HistoryPage } from '@jwp/client'
import { maxHistoryLimit } from '@jwp/protocol'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { exitCodes } from '../../shared/failure/exit-codes.js'
import { paletteFor } from '../../shared/terminal/palette.js'
import { broadcastLine } from './broadcast-line.js'
import { drawDeadLetter, drawActivity } from './draw-activity.js'
import type { LoginSettings } from './log-in.js'
import { readTimeoutMs, readWith } from './read-with.js'

export interface HistorySettings extends Omit<HistoryOptions, 'signal'> {
  readonly filters: readonly string[]
  readonly all: boolean
  readonly json: boolean
}

export async function runHistory(
  login: Omit<LoginSettings, 'presence'>,
  settings: HistorySettings,
): Promise<void> {
  // The page is printed even if it has a gap.
  const gap = await readWith(login, 'history', (connection) => printPages(connection, settings))
  if (gap === undefined) return
  const [why, advice] =
    gap === 'removed'
      ? ['they were removed', 'jwp retention list']
      : ['this server is still catching up', 'the same command later, or at another server']
  throw new CliFailure(`messages may be missing: ${why}`, { advice, exitCode: exitCodes.incomplete })
}

async function printPages(
  connection: Connection,
  { filters, all, json, before, after, limit, broadcasts }: HistorySettings,
): Promise<HistoryPage['gap']> {
  const read = (options: HistoryOptions): Promise<HistoryPage> =>
    connection.history(filters, { broadcasts, signal: AbortSignal.timeout(readTimeoutMs), ...options })
  if (!all) {
    const page = await read({ before, after, limit })
    if (!(await print(page.messages, json))) return undefined
    if (after !== undefined) hint(page.more ? 'more' : 'newer', `--after ${page.cursor}`)
    else if (page.more) hint('older', `--before ${page.cursor}`)
    return page.gap
  }
  // The end is fixed first, so that a busy topic cannot keep the command running.
  const newest = await read({ before, limit: 1 })
  const end = newest.messages[0]?.timestamp ?? 0
  let gap = before === undefined ? undefined : newest.gap
  for (let from = after ?? 0; ;) {
    const page = await read({ after: from, limit: limit ?? maxHistoryLimit })
    const messages = page.messages.filter(({ timestamp }) => timestamp <= end)
    if (!(await print(messages, json))) return undefined
    gap ??= page.gap
    if (!page.more || messages.length < page.messages.length) break
    from = page.cursor
  }
  hint('newer', `--after ${newest.after}`)
  return gap
}

/** @returns false if the output is closed */
function print(messages: readonly Broadcast[], json: boolean): Promise<boolean> {
  const palette = paletteFor(process.stdout, process.env)
  const lines = messages.map((message) => {
    const { activity, time, topic } = message
    if (json) return `${broadcastLine(message)}\n`
    const localDay = new Date(time.getTime() - time.getTimezoneOffset() * 60_000).toISOString().slice(0, 10)
    return `${palette('dim', localDay)} ${drawActivity(activity, time.getTime(), palette, topic) + drawDeadLetter(message)}\n`
  })
  return new Promise((resolve) => process.stdout.write(lines.join(''), (error) => resolve(!error)))
}

function hint(which: string, flag: string): void {
  process.stderr.write(`${which} messages: ${flag}\n`)
}
