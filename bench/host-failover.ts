/**
 * Measures how soon a strict cluster commits again when one of its three hosts fails. It uses the reference deployment,
 * and so needs root and the system tests' programs.
 */
import { hostFaults, HostFailures, leaderships } from '#support/host-failures.js'
import { JwpDeployment } from '#support/reference/deployment.js'
import { spreadOf, type Spread } from './spread.js'

const goalMs = 4_000

/** Each round is one failure. The rounds take turns among the kinds of leader and of fault. */
export async function measureHostFailover(rounds: number): Promise<Spread[]> {
  const deployment = new JwpDeployment()
  const kinds = hostFaults.flatMap((fault) =>
    leaderships.map((leads) => ({ leads, fault, timesMs: [] as number[] })),
  )
  const failures = new HostFailures(deployment)
  let disconnects = 0
  try {
    await deployment.start()
    await failures.start()
    for (let round = 0; round < rounds; round++) {
      const { leads, fault, timesMs } = kinds[round % kinds.length]!
      const { victim, resumedMs, disconnecting } = await failures.fail(leads, fault)
      timesMs.push(resumedMs)
      disconnects += disconnecting.length
      const note = disconnecting.map((name) => `; ${name} disconnected its client`).join('')
      process.stderr.write(`${victim.name} leads ${leads} and ${fault}: ${Math.round(resumedMs)} ms${note}\n`)
    }
  } finally {
    failures.stop()
    await deployment.site.stop()
  }
  const allMs = kinds.flatMap(({ timesMs }) => timesMs)
  return [
    spreadOf('commits resume after a host fails', 'ms', allMs),
    ...kinds
      .filter(({ timesMs }) => timesMs.length > 0)
      .map(({ leads, fault, timesMs }) => spreadOf(`… the leader of ${leads} ${fault}`, 'ms', timesMs)),
    spreadOf(`failovers over ${goalMs} ms`, 'failovers', [allMs.filter((ms) => ms > goalMs).length]),
    spreadOf('clients that a healthy server disconnected', 'clients', [disconnects]),
  ]
}
