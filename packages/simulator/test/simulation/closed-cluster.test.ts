/** Only the first server is told to close the cluster. A stranger tries all of them, while faults strike. */
import { faultMixes, nodePlatform, type FaultMix } from '@jwp/simulator'
import { drawPlan, runPlan, type WorldPlan } from '@jwp/simulator/world'
import test from 'ava'

const seeds = Array.from({ length: Number(process.env['CLOSED_SEEDS'] ?? 3) }, (_, k) => k + 1)
const ofServers = ['crash', 'restart', 'leave', 'partition', 'pause', 'blackout', 'link-reset', 'cut', 'flap']

function closedPlan(seed: number, mix: FaultMix): WorldPlan {
  const { servers, faults, network, maxChildren, harmMs, healWithinMs, minInSync, timing } = drawPlan(
    seed,
    faultMixes[mix],
  )
  return {
    seed,
    servers: servers.map(({ name, remote, startAtMs, skewMs, disk = false }, k) => ({
      name,
      remote,
      startAtMs,
      skewMs,
      disk,
      isClosed: k === 0,
    })),
    clients: [],
    faults: [
      // A stranger who gets in stays for 3 s, and must be gone when the run ends.
      { kind: 'stranger', atMs: 0, forMs: harmMs - 2_500, everyMs: 350 },
      ...faults.filter(({ kind }) => ofServers.includes(kind)),
    ],
    network,
    maxChildren,
    codec: true,
    harmMs,
    healWithinMs,
    ...(timing && { timing }),
    ...(minInSync !== undefined && { minInSync }),
    ...(seed % 2 === 0 && { limits: { retentionMs: 1_500 } }),
  }
}

for (const mix of ['processes', 'all', 'strict-all'] as const)
  test(`servers without settings admit no stranger to a closed cluster, in the mix ${mix}`, (t) => {
    let refusals = 0
    for (const seed of seeds) {
      const { violations } = runPlan(closedPlan(seed, mix), nodePlatform, () => ({
        serverTells: (server, _client, answer) => {
          const isInherited = server.host !== 's0' && 'info' in answer && answer.info?.includes('--anonymous')
          if (isInherited === true) refusals++
        },
      }))
      t.deepEqual(violations, [], `seed ${seed}`)
    }
    t.true(refusals > 0)
  })
