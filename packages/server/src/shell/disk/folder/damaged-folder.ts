/** The start-up errors for a data folder that is corrupt or otherwise unusable. */
import { CannotStart } from '../../options/server-process-options.js'
import { describeFault } from './disk-faults.js'
import { isDamage } from '../records/record.js'

export class DamagedFolder extends CannotStart {
  /** @param why a human-readable reason, such as `data.mdb is missing` */
  constructor(
    path: string,
    readonly why: string,
  ) {
    super(
      'data',
      `the data in ${path} is damaged (${why}): restore it, or start with --set-aside to move it aside and join as a new server, losing anything only this server held`,
    )
  }
}

/** Converts an error to `CannotStart`. Only corruption becomes a `DamagedFolder`, which `--set-aside` may move. */
export function cannotUse(path: string, error: unknown): CannotStart {
  if (error instanceof CannotStart) return error
  if (isDamage(error)) return new DamagedFolder(path, error.message)
  return new CannotStart('data', `cannot use ${path}: ${describeFault(error)}`)
}
