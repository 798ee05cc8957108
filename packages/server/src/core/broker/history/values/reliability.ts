import { hasMeta, metaOf, type LogRun, type Platform, type Timestamp } from '@jwp/protocol'
import { timestampAt } from '@jwp/protocol/internal'
import { lifetimeMsOf } from '../../common/lifetime.js'

/** Whether an MQTT session must get the message at offset `k`: it is above QoS 0, and has not expired. */
export function isReliable(
  run: LogRun,
  k: number,
  platform: Platform,
  expiredUpTo: (ageMs: number) => Timestamp,
): boolean {
  if (!hasMeta(run.bytes, run.bodyStart(k))) return true
  const { qos, ttl } = metaOf(run.bodyAt(k), platform)
  if (qos === 0 || ttl === 0) return false
  return ttl === undefined || timestampAt(run, k) > expiredUpTo(lifetimeMsOf(ttl))
}
