/**
 * The first release takes no kernel lock. It writes `pid start-ticks@boot-id` into the lock file, and owns the path for
 * as long as that process lives. Where the system has no `/proc`, the second field is empty.
 */
import { readFileSync } from 'node:fs'

/** The running process that this lock file names, if it is such a file. */
export function liveOwnerOf(lockFile: number): number | undefined {
  const [, digits, birth] = /^([1-9]\d{0,8}) (\S*)$/.exec(readFileSync(lockFile, 'utf8')) ?? []
  const pid = Number(digits)
  if (digits === undefined || pid === process.pid) return undefined
  try {
    process.kill(pid, 0)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') return undefined
  }
  // Process ids are reused.
  const actual = birthOf(pid)
  return birth === '' || actual === undefined || actual === birth ? pid : undefined
}

function birthOf(pid: number): string | undefined {
  try {
    const ticks = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ')[19] ?? ''
    return `${ticks}@${readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()}`
  } catch {
    return undefined
  }
}
