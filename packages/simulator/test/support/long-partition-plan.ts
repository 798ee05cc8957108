import type { WorldPlan } from '@jwp/simulator/world'

const names = ['s0', 's1', 's2', 's3']

/** Four servers whose halves, s0 with s1 and s2 with s3, are apart from 3 s to 17 s: longer than the log is kept. */
export const longPartitionPlan: WorldPlan = {
  seed: 1,
  servers: names.map((name, i) => ({ name, remote: names[i - 1], startAtMs: i * 200, skewMs: 0 })),
  clients: [],
  faults: [{ kind: 'partition', atMs: 3_000, forMs: 14_000, side: ['s2', 's3'], direction: 'both' }],
  network: { latencyMs: [5, 10], jitter: 0.2 },
  maxChildren: 8,
  limits: { retentionMs: 1_500 },
  codec: true,
  harmMs: Infinity,
  healWithinMs: 0,
}
