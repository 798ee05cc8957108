/** `jwp sub --group`: prints this member's share of a group's jobs. */
import { BadOption, NotAllowed, NotConnected, Refused, type Connection, type Job } from '@jwp/client'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { writeOutput } from './write-output.js'

export interface JobPrinting {
  readonly filter: string
  readonly group: string
  readonly count: number
  readonly lineOf: (job: Job) => string | Uint8Array
  readonly onJoined: () => void
}

/** A job is acknowledged once its line is written. @returns how many it printed until `count` or the connection's end */
export async function printJobs(
  connection: Connection,
  { filter, group, count, lineOf, onJoined }: JobPrinting,
): Promise<number> {
  let printed = 0
  // With `--count`, take jobs one at a time, so that none beyond the count is started.
  const concurrency = count === Infinity ? 16 : 1
  try {
    const consumer = await connection.consume(filter, { group, concurrency }, async (job) => {
      await writeOutput(lineOf(job))
      if (++printed >= count) void consumer.stop()
    })
    onJoined()
    await consumer.ended
  } catch (error) {
    if (error instanceof BadOption) throw CliFailure.usage(error.message)
    if (error instanceof NotAllowed)
      throw CliFailure.refused(error.message, 'log in (-u, -s) as a user with subscribe permission')
    if (error === connection.error) throw error
    if (error instanceof Refused) throw CliFailure.refused(error.message)
    // NotConnected is not a failure: a signal closed the connection before the client had joined the group.
    if (!(error instanceof NotConnected)) throw error
  }
  return printed
}
