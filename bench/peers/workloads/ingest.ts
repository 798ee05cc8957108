/** Ten publishers, one reader at each server of a chain; each publisher keeps a window of messages in flight. */
import { pause } from '../../processes.js'
import { bottleneck, figuresOf } from '../machine-use.js'
import { nowUs, payload, template } from '../payload.js'
import { named, systems } from '../systems/index.js'
import { drain } from './drain.js'
import { measureSteadyState } from './steady-state.js'
import { listen, sum, warmUp } from './warm-up.js'
import type { CellOptions, Outcome } from './workload.js'

const blocks = 8

export async function ingest(options: CellOptions): Promise<Outcome> {
  const { servers = 3, readers: readerCount = 3, publishers: publisherCount = 10 } = options
  const block = (options.window ?? 256) / blocks
  const system = named(systems, options.system)
  const processes = await system.start(servers, 'chain', options.cpuProfiles)
  try {
    const readers = await Promise.all(
      Array.from({ length: readerCount }, async (_, k) => ({
        connection: await system.connect(processes, k % servers, `s${k}`, 'reader'),
        probers: new Set<number>(),
        nextSeq: new Int32Array(publisherCount),
        misplaced: 0,
      })),
    )
    const publishers = await Promise.all(
      Array.from({ length: publisherCount }, async (_, k) => ({
        connection: await system.connect(processes, k % servers, `p${k}`, 'publisher'),
        sent: 0,
        /** For each block of this publisher's messages, the number of readers that have received it. */
        have: [] as number[],
      })),
    )
    const plain = template(options.padBytes)
    let delivered = 0
    let isPublishing = true
    const publishBlock = (k: number): void => {
      const publisher = publishers[k]!
      const sentUs = nowUs()
      for (let n = 0; n < block; n++)
        publisher.connection.publish(payload(plain, k, publisher.sent++, sentUs))
    }
    for (const reader of readers) {
      listen(reader, 1, (k, seq) => {
        if (seq !== reader.nextSeq[k]) reader.misplaced++
        reader.nextSeq[k] = seq + 1
        delivered++
        if ((seq + 1) % block !== 0) return
        const { have } = publishers[k]!
        const done = (seq + 1) / block - 1
        have[done] = (have[done] ?? 0) + 1
        if (have[done] === readerCount && isPublishing) publishBlock(k)
      })
    }
    await warmUp([publishers[0]!.connection], readers)
    await pause(200)
    for (let k = 0; k < publisherCount; k++) for (let n = 0; n < blocks; n++) publishBlock(k)
    const { count, use } = await measureSteadyState(processes, options, () => delivered)
    isPublishing = false
    const lost = await drain(() => sum(publishers.map(({ sent }) => sent)) * readerCount - delivered)
    const messages = count / readerCount
    return {
      figures: {
        messagesPerSecond: messages / use.seconds,
        cpuPerMillionMessages: use.servers / (messages / 1e6),
        lost,
        misplaced: sum(readers.map(({ misplaced }) => misplaced)),
        ...figuresOf(use),
      },
      bottleneck: bottleneck(use),
    }
  } finally {
    await processes.end()
  }
}
