/**
 * A client that knows no live server gets no guarantees, so generated plans must give every client the addresses of all
 * initial servers.
 */
import test from 'ava'
import { faultMixes, type FaultMix } from '@jwp/simulator'
import { drawPlan, shrinkPlan, type WorldPlan } from '@jwp/simulator/world'

const seedsPerMix = 400
const partitioned: FaultMix = 'all'

interface PlannedClient {
  readonly servers: readonly string[]
}

const twinsOf = ({ faults }: WorldPlan): PlannedClient[] => faults.filter((fault) => fault.kind === 'twin')

const clientsOf = (plan: WorldPlan): PlannedClient[] => [
  // Exclude the clients that deliberately know only some servers. `left` and `right` must stay on their sides of a long
  // partition, in runs where no server dies. A probe client measures a single server.
  ...plan.clients.filter(({ name, isProbe }) => name !== 'left' && name !== 'right' && isProbe !== true),
  ...(plan.mqttClients ?? []),
  ...(plan.workers ?? []),
  ...(plan.users ?? []).flatMap(({ visits }) => visits),
  ...twinsOf(plan),
]

// Skip the `default-` and `strict-` fault mixes, because they generate the same clients as the other mixes.
for (const mix of Object.keys(faultMixes).filter((name) => !/^(default|strict)-/.test(name)) as FaultMix[]) {
  test(`every client in a generated plan knows all servers (${mix})`, (t) => {
    let twins = 0
    for (let seed = 1; seed <= seedsPerMix; seed++) {
      const plan = drawPlan(seed, faultMixes[mix])
      const names = plan.servers.map(({ name }) => name).sort()
      for (const { servers } of clientsOf(plan)) t.deepEqual([...servers].sort(), names, `seed ${seed}`)
      twins += twinsOf(plan).length
    }
    t.is(twins > 0, faultMixes[mix].length > 0 && !['outages', 'absences', 'phones'].includes(mix))
  })
}

test('after a plan is shrunk, its clients know exactly the remaining servers', (t) => {
  for (let seed = 1; seed <= seedsPerMix; seed++) {
    const plan = drawPlan(seed, faultMixes[partitioned])
    if (twinsOf(plan).length === 0) continue
    const smallest = shrinkPlan(plan, (smaller) => twinsOf(smaller).length > 0, 100)
    const names = smallest.servers.map(({ name }) => name)
    t.is(names.length, 1, `seed ${seed}`)
    for (const { servers } of clientsOf(smallest)) t.deepEqual(servers, names, `seed ${seed}`)
  }
})
