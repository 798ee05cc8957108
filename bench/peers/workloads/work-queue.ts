/** One producer and one worker at each server of a chain. Workers acknowledge each job at once. */
import { pause } from '../../processes.js'
import { bottleneck, percent, watchUse } from '../machine-use.js'
import { findKey, nowUs, payload, seqOf, template } from '../payload.js'
import type { Take } from '../system.js'
import { named, systems } from '../systems/index.js'
import { endOrStall } from './end-or-stall.js'
import type { CellOptions, Outcome } from './workload.js'

/** Jobs that one worker may hold. */
const concurrency = 256
const block = 128
/** The payload's sequence number has eight digits. */
const maxJobs = 1e8
const patienceMs = 60_000

export async function workQueue(options: CellOptions): Promise<Outcome> {
  const { servers = 3, seconds = 5, warmUpSeconds = 30, window = 2_048 } = options
  const system = named(systems, options.system)
  const queue = system.queue!
  const processes = await system.start(servers, 'chain', options.cpuProfiles)
  try {
    const plain = template(options.padBytes)
    const seen = new Uint8Array(maxJobs)
    let [sent, done, doubled] = [0, 0, 0]
    let isProducing = true
    let finish = (): void => {}
    const finished = new Promise<void>((resolve) => {
      finish = resolve
    })
    const places = Array.from({ length: servers }, (_, server) => server)
    await queue.create?.(processes, servers * concurrency)
    const producers = await Promise.all(places.map((server) => queue.produce(processes, server)))
    const produce = (): void => {
      while (isProducing && sent - done + block <= window) {
        const [publish, sentUs] = [producers[(sent / block) % servers]!, nowUs()]
        for (let n = 0; n < block; n++) publish(payload(plain, 0, sent++, sentUs))
      }
    }
    const take: Take = (bytes, offset, length) => {
      const found = findKey(bytes, offset, length)
      if (found < 0) return
      if (seen[seqOf(bytes, found)]!++ > 0) doubled++
      else done++
      produce()
      if (done === sent) finish()
    }
    await Promise.all(places.map((server) => queue.work(processes, server, concurrency, take)))
    produce()
    await pause(warmUpSeconds * 1_000)
    const used = watchUse(processes)
    const [startMs, doneBefore] = [performance.now(), done]
    await pause(seconds * 1_000)
    const [wallSeconds, jobs] = [(performance.now() - startMs) / 1_000, done - doneBefore]
    const use = used()
    isProducing = false
    await endOrStall(finished, () => done, performance.now() + patienceMs)
    return {
      figures: {
        jobsPerSecond: jobs / wallSeconds,
        cpuPerMillionJobs: use.servers / (jobs / 1e6),
        lost: sent - done,
        doubled,
        residentMb: processes.residentMb(),
        ...percent(use),
      },
      bottleneck: bottleneck(use),
    }
  } finally {
    await processes.end()
  }
}
