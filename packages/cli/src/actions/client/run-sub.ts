/** `jwp sub`: subscribes to topic filters and prints their messages. */
import { NotAllowed, payloadOf, type Broadcast, type PastStart } from '@jwp/client'
import { visibleText } from '@jwp/protocol'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { checkCount, endRequests } from '../../shared/run/end-request.js'
import { paletteFor } from '../../shared/terminal/palette.js'
import { broadcastLine } from './broadcast-line.js'
import { drawDeadLetter, drawActivity } from './draw-activity.js'
import { logIn, type LoginSettings } from './log-in.js'
import { printJobs } from './print-jobs.js'
import { reportError } from './publish-input.js'
import { writeOutput } from './write-output.js'

export interface SubSettings extends Omit<LoginSettings, 'presence'> {
  readonly filters: readonly string[]
  readonly json: boolean
  readonly raw: boolean
  /** Exit after this many messages. */
  readonly count: number | undefined
  /** Where to start replaying history. If undefined, only retained messages precede the live ones. */
  readonly from: PastStart | undefined
  /** Whether to delete the device's durable subscriptions to these filters and exit. */
  readonly forget: boolean
  /** The consumer group to join, which requires exactly one filter. */
  readonly group: string | undefined
  readonly removals: boolean
}

/** Runs until `count` messages are printed, a signal arrives or stdout closes. */
export async function runSub({
  filters,
  json,
  raw,
  count = Infinity,
  from,
  forget,
  group,
  removals,
  ...login
}: SubSettings): Promise<void> {
  // A device subscribes durably, so that its next run prints the messages missed in between.
  const durable = login.device !== undefined
  const connection = await logIn({ ...login, presence: false, broadcasts: false })
  const requests = endRequests()
  const done = new AbortController()
  const finish = (): void => done.abort()
  void requests.first.then(finish)
  connection.once('closed', finish)
  connection.on('gap', ({ missed }) =>
    reportError(`missed up to ${missed} messages: they are past log retention`),
  )
  connection.on('warning', reportError)
  const palette = paletteFor(process.stdout, process.env)
  const lineOf = (broadcast: Broadcast): string | Uint8Array => {
    if (raw) return rawLine(removals && broadcast.removed ? new Uint8Array() : payloadOf(broadcast))
    const { activity, time, topic, removed } = broadcast
    if (removals && removed !== undefined && !json)
      return `${visibleText(topic!)}: retained message removed (${removed})\n`
    return `${json ? broadcastLine(broadcast) : drawActivity(activity, time.getTime(), palette, topic) + drawDeadLetter(broadcast)}\n`
  }
  const announce = (): void => {
    if (!json && process.stdout.isTTY)
      process.stderr.write(`subscribed to ${filters.join(', ')}; Ctrl-C to stop\n`)
  }
  if (group !== undefined) {
    done.signal.addEventListener('abort', () => void connection.close())
    const printing = { filter: filters[0]!, group, count, lineOf, onJoined: announce }
    const jobs = await printJobs(connection, printing).finally(async () => {
      await connection.close()
      requests.ignore()
    })
    return checkCount(requests.received, jobs, count)
  }
  const subscription = connection.subscribe(filters, {
    durable,
    removals,
    ...(from === undefined ? {} : { from }),
  })
  const end = (): void => (durable && !forget ? void connection.close() : subscription.unsubscribe())
  done.signal.addEventListener('abort', end)
  await subscription.ready.catch(() => undefined)
  if (forget) finish()
  announce()
  let printed = 0
  try {
    for await (const broadcast of subscription) {
      // Leaving the loop keeps the message for the device's next run. A closed stdout is handled by `endRequests`.
      if (done.signal.aborted) break
      const isWritten = await writeOutput(lineOf(broadcast), done.signal).then(
        () => true,
        () => false,
      )
      if (!isWritten) break
      printed += 1
      if (printed >= count) finish()
    }
  } catch (error) {
    if (!(error instanceof NotAllowed)) throw error
    throw CliFailure.refused(error.message, 'log in (-u, -s) as a user with subscribe permission')
  } finally {
    await connection.close()
    requests.ignore()
  }
  if (connection.error) throw connection.error
  checkCount(requests.received, printed, count)
}

/** A publisher must not be able to send control sequences to a terminal. */
function rawLine(payload: Uint8Array): string | Uint8Array {
  if (process.stdout.isTTY) return `${visibleText(Buffer.from(payload).toString())}\n`
  return Buffer.concat([payload, Buffer.from('\n')])
}
