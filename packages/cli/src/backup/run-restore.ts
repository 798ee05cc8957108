/** `jwp restore`: a data folder from a backup. */
import { visibleLines } from '@jwp/protocol'
import { CannotStart, NoBackup, restoreBackup } from '@jwp/server'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'

/** @throws CliFailure */
export async function runRestore(file: string, folder: string): Promise<void> {
  try {
    const { made, server } = await restoreBackup(file, folder)
    process.stdout.write(
      visibleLines(
        `restored the backup of ${server}, taken at ${made}, to ${folder}\nstart a server with it: jwp server -lp <port> --data ${folder}\n`,
      ),
    )
  } catch (error) {
    if (!(error instanceof NoBackup) && !(error instanceof CannotStart)) throw error
    throw new CliFailure(error.message, {
      advice: 'jwp restore --help',
      exitCode: exitCodes.failed,
      cause: error,
    })
  }
}
