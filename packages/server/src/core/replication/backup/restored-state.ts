/**
 * Builds a server's initial state from a backup. The result is a new cluster: the log gets a term of its own, which
 * distinguishes it from servers and sessions whose state is newer than the backup.
 */
import {
  LogRun,
  MalformedMessage,
  noPublisher,
  restoredTerm,
  type Platform,
  type ServerMessage,
} from '@jwp/protocol'
import { Log, LogGap } from '../log/log.js'
import { SnapshotIntake } from '../pipeline/snapshot-intake.js'
import type { Snapshot } from '../pipeline/snapshot-parts.js'
import type { StoredState } from '../log/store-change.js'

export interface RestoreNeeds {
  readonly platform: Pick<Platform, 'decodeUtf8'>
  /** When the backup was made, in human-readable form. */
  readonly made: string
  /** A string that is unique to this restore. */
  readonly unique: string
}

/** @throws MalformedMessage when the messages are not those of a backup */
export async function restoredState(
  messages: AsyncIterable<ServerMessage>,
  { platform, made, unique }: RestoreNeeds,
): Promise<StoredState> {
  const intake = new SnapshotIntake(Infinity)
  const log = new Log(platform)
  let base: Snapshot | undefined
  try {
    for await (const message of messages) {
      if (message.type === 'SNAPSHOT_PART' && base === undefined) intake.add(message)
      else if (message.type === 'SNAPSHOT' && base === undefined)
        log.restart((base = intake.complete(message)))
      else if (message.type === 'LOG' && base !== undefined && message.from === log.last + 1)
        for (const run of message.runs) log.append(run)
      else throw new MalformedMessage(`unexpected ${message.type}`)
    }
  } catch (error) {
    if (error instanceof RangeError || error instanceof LogGap) throw new MalformedMessage(error.message)
    throw error
  }
  if (base === undefined || log.base !== base.index) throw new MalformedMessage('it has no tables')
  const number = log.lastEpochNumber + 1
  const marker = { publisher: noPublisher, n: 0, kind: 'marker', body: new Uint8Array(0) } as const
  const epoch = restoredTerm(number, made, unique)
  log.append(LogRun.of({ ...marker, epoch, timestamp: log.lastTimestamp + 1 }))
  return {
    base,
    runs: [...log.runsBetween(log.base + 1, log.last)],
    commit: log.last,
    highestEpochNumber: number,
    queue: [],
    cursors: [],
  }
}
