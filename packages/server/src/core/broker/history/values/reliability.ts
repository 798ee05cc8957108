import { metaOf, type LogRun, type Platform, type Timestamp } from '@jwp/protocol'
import { hasMetaMember, timestampAt } from '@jwp/protocol/internal'
import { lifetimeMsOf } from '../../common/lifetime.js'

/** Whether an MQTT session must get the message at offset `k`: it is above QoS 0, and has not expired. */
export function isReliable(
  run: LogRun,
  k: number,
  platform: Platform,
  expiredUpTo: (ageMs: number) => Timestamp,
): boolean {
  // Every message that leaves the log passes here, so only those that expire are parsed.
  const start = run.bodyStart(k)
  if (hasMetaMember(run.bytes, start, 'qosZero')) return false
  if (!hasMetaMember(run.bytes, start, 'ttl')) return true
  const { ttl } = metaOf(run.bodyAt(k), platform)
  if (ttl === 0) return false
  return ttl === undefined || timestampAt(run, k) > expiredUpTo(lifetimeMsOf(ttl))
}
