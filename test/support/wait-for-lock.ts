import { setTimeout as sleep } from 'node:timers/promises'
import { LockedByProcess, lockForProcess } from '@jwp/transport'

/** Waits until no other process has locked this path, and resolves with the function that unlocks it. */
export async function waitForLock(path: string): Promise<() => void> {
  for (;;) {
    try {
      return lockForProcess(path)
    } catch (error) {
      if (!(error instanceof LockedByProcess)) throw error
      await sleep(200)
    }
  }
}
