/**
 * A child process that waits for a line on stdin, tries to take the lock, prints `got` or `refused`, and keeps running.
 */
import { LockedByProcess, lockForProcess } from '@jwp/transport'

process.stdout.write('ready\n')
process.stdin.once('data', () => {
  try {
    lockForProcess(process.argv[2]!)
    process.stdout.write('got\n')
  } catch (error) {
    if (!(error instanceof LockedByProcess)) throw error
    process.stdout.write('refused\n')
  }
})
