/** Before measuring, sends probe messages until every reader has received one from every probing client. */
import { pause } from '../../processes.js'
import { findKey, nowUs, payload, probe, publisherOf, seqOf, template } from '../payload.js'
import type { Connection } from '../system.js'

const timeoutMs = 60_000
const plain = template()

export interface Reader {
  readonly connection: Connection
  /** Indexes of the probing clients whose probes this reader has received. */
  readonly probers: Set<number>
}

/**
 * Handles a received benchmark message. `found` is the offset in `bytes` of the message body's first JSON key, which
 * `sentUsOf` needs to locate the send time.
 */
export type OnActivity = (publisher: number, seq: number, bytes: Buffer, found: number) => void

/** @param probers the number of probing clients */
export function listen(
  { connection, probers: heard }: Reader,
  probers: number,
  onActivity: OnActivity,
): void {
  connection.onMessage((bytes, offset, length) => {
    const found = findKey(bytes, offset, length)
    if (found < 0) return
    const publisher = publisherOf(bytes, found)
    const seq = seqOf(bytes, found)
    if (publisher === probe) heard.add(seq % probers)
    else onActivity(publisher, seq, bytes, found)
  })
}

/** @throws Error if some reader does not receive every client's probe in time */
export async function warmUp(probers: readonly Connection[], readers: readonly Reader[]): Promise<void> {
  const end = performance.now() + timeoutMs
  const lacksProbes = ({ probers: heard }: Reader): boolean => heard.size < probers.length
  for (let round = 0; ; round++) {
    for (const [k, prober] of probers.entries())
      prober.publish(payload(plain, probe, round * probers.length + k, nowUs()))
    await pause(round < 5 ? 100 : 250)
    if (!readers.some(lacksProbes)) break
    if (performance.now() > end) {
      const lacking = readers.filter(lacksProbes).length
      throw new Error(`${lacking} of ${readers.length} readers never heard every server`)
    }
  }
  await pause(400)
}

export const sum = (numbers: Iterable<number>): number => {
  let total = 0
  for (const one of numbers) total += one
  return total
}
