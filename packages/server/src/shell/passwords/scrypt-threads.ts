/** Runs the memory-hard step of scrypt in worker threads: one per concurrent caller, started on demand. */
import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import type { ScryptJob } from './scrypt-thread.js'

/** An idle thread holds about 25 MB, and ends after this many milliseconds. */
const idleMs = 5_000

const idle = new Map<Worker, NodeJS.Timeout>()

/** @returns the ticket in base64 */
export async function computeTicket(job: ScryptJob): Promise<string> {
  const thread = takeThread()
  thread.postMessage(job)
  const [ticket] = (await once(thread, 'message')) as [string]
  thread.unref()
  const timer = setTimeout(() => {
    idle.delete(thread)
    void thread.terminate()
  }, idleMs)
  idle.set(thread, timer.unref())
  return ticket
}

function takeThread(): Worker {
  const [thread] = idle.keys()
  // Options of the main thread such as --input-type would keep it from starting.
  if (thread === undefined)
    return new Worker(new URL(import.meta.resolve('@jwp/server/scrypt-thread')), { execArgv: [] })
  clearTimeout(idle.get(thread))
  idle.delete(thread)
  thread.ref()
  return thread
}
