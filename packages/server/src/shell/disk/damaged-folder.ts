/** The content of a data folder is not what was written there. */
import { CannotStart } from '../server-process-options.js'
import { describeTrouble } from './disk-trouble.js'
import { isDamage } from './record.js'

export class DamagedFolder extends CannotStart {
  /** In words: `data.mdb is missing`. */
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

/** Only damage lets `--set-aside` move the folder. */
export function cannotUse(path: string, error: unknown): CannotStart {
  if (error instanceof CannotStart) return error
  if (isDamage(error)) return new DamagedFolder(path, error.message)
  return new CannotStart('data', `cannot use ${path}: ${describeTrouble(error)}`)
}
