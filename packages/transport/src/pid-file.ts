/**
 * Recognises locks held by JWP's first release, which takes no kernel lock. That release writes `pid
 * start-ticks@boot-id` into the lock file, and holds the lock for as long as that process lives. Without `/proc`, the
 * second field is empty.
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
  // Compare the start time too, because another process may have been given the same id.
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
