/**
 * Fan-out from one publisher at the end of a chain to readers at all servers. The window is sent in eight blocks, and a
 * new block follows whenever the slowest reader completes one.
 */
import { pause } from '../../processes.js'
import { bottleneck, figuresOf } from '../machine-use.js'
import { nowUs, payload, template } from '../payload.js'
import { named, systems } from '../systems/index.js'
import { drain } from './drain.js'
import { measureSteadyState } from './steady-state.js'
import { listen, sum, warmUp } from './warm-up.js'
import type { CellOptions, Outcome } from './workload.js'

const blocks = 8

export async function fanOut(options: CellOptions): Promise<Outcome> {
  const { servers = 3, readers: readerCount = 60, padBytes = 0 } = options
  const system = named(systems, options.system)
  const block = (system.window ?? options.window ?? 2_048) / blocks
  const processes = await system.start(servers, 'chain', options.cpuProfiles)
  try {
    const readers = await Promise.all(
      Array.from({ length: readerCount }, async (_, k) => ({
        connection: await system.connect(processes, k % servers, `s${String(k).padStart(2, '0')}`, 'reader'),
        probers: new Set<number>(),
        received: 0,
        nextSeq: 0,
        misplaced: 0,
      })),
    )
    const publisher = await system.connect(processes, servers - 1, 'p00', 'publisher')
    const plain = template(padBytes)
    /** For each block of published messages, the number of readers that have received all of it. */
    const have: number[] = []
    let sent = 0
    let isPublishing = true
    let delivered = 0
    const publishBlock = (): void => {
      const sentUs = nowUs()
      for (let k = 0; k < block; k++) publisher.publish(payload(plain, 1, sent++, sentUs))
      have.push(0)
    }
    for (const reader of readers) {
      listen(reader, 1, (_publisher, seq) => {
        if (seq !== reader.nextSeq) reader.misplaced++
        reader.nextSeq = seq + 1
        reader.received++
        delivered++
        if (reader.received % block !== 0) return
        const done = reader.received / block - 1
        have[done] = (have[done] ?? 0) + 1
        if (have[done] === readerCount && isPublishing) publishBlock()
      })
    }
    await warmUp([publisher], readers)
    await pause(200)
    for (let k = 0; k < blocks; k++) publishBlock()
    const { count, use } = await measureSteadyState(processes, options, () => delivered)
    isPublishing = false
    const lost = await drain(() => sent * readerCount - delivered)
    const messages = count / readerCount
    for (const { connection } of readers) connection.close()
    publisher.close()
    return {
      figures: {
        deliveriesPerSecond: count / use.seconds,
        messagesPerSecond: messages / use.seconds,
        cpuPerMillionDeliveries: use.servers / (count / 1e6),
        cpuPerMillionMessages: use.servers / (messages / 1e6),
        lost,
        misplaced: sum(readers.map(({ misplaced }) => misplaced)),
        ...figuresOf(use),
      },
      bottleneck: lost > 0 ? 'stalled' : bottleneck(use),
    }
  } finally {
    await processes.end()
  }
}
