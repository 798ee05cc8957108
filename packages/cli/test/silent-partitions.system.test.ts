/** Silent partitions (no FIN or RST) between real processes: the tree heals around them, and merges afterwards. */
import test from 'ava'
import { eventually } from '@jwp/transport'
import { partitionSides, isolate, partitionPair } from '#dist/actions/chaos/fleet/partitions.js'
import { loopbackAddresses } from '#dist/actions/chaos/fleet/loopback-addresses.js'
import { isClean } from '#dist/shared/workload/delivery-audit.js'
import { FleetUnderTest } from './support/fleet-under-test.js'
import { runJwp } from './support/run-jwp.js'

// macOS has only one loopback address, so a relay cannot identify the source of a connection.
const withOwnAddresses = (await loopbackAddresses()).areOwn ? test.serial : test.serial.skip

withOwnAddresses(
  'a server silently partitioned from its parent reattaches, and delivery continues',
  async (t) => {
    t.timeout(900_000)
    const six = await FleetUnderTest.startSix(t)
    await six.startClients('a', 'b', 'c', 'd', 'e', 'f')
    const fromMs = performance.now()
    const end = six.fleet.cut(partitionPair('d', 'b', 'both'))
    await six.untilParent('d', 'a')
    await six.untilReceived(40)
    await six.untilWhole()
    t.deepEqual(six.serverEvents.movedBetween(fromMs, performance.now(), 'd'), [], 'only d moves')

    const endedMs = performance.now()
    end()
    await six.untilReceived(40)
    t.deepEqual(
      six.serverEvents.movedBetween(endedMs, performance.now(), ''),
      [],
      'the end of the cut moves no server',
    )
    const audit = await six.judge()
    t.true(isClean(audit), audit.examples.join('\n'))
  },
)

for (const way of ['deaf', 'mute'] as const) {
  withOwnAddresses(
    `a one-way partition of the root (${way}) causes a failover, and the tree merges afterwards`,
    async (t) => {
      t.timeout(900_000)
      const six = await FleetUnderTest.startSix(t)
      await six.startClients('b', 'c', 'd', 'e', 'f')
      const end = six.fleet.cut(isolate('a', way))
      await eventually('b and c have another root', async () => {
        const places = await Promise.all(['b', 'c'].map((name) => six.parentOf(name)))
        return places.includes('root') && !places.includes('orphan') && !places.includes('a')
      })
      await six.untilReceived(40)
      end()
      await six.untilWhole()
      await six.untilReceived(40)
      const audit = await six.judge()
      t.deepEqual([audit.lost, audit.twice, audit.unacknowledged], [0, 0, 0], audit.examples.join('\n'))
    },
  )
}

withOwnAddresses(
  'both halves of a partitioned cluster keep delivering, and merge without loss or duplicates',
  async (t) => {
    t.timeout(900_000)
    const six = await FleetUnderTest.startSix(t)
    await six.startClients('a', 'c', 'd', 'e', 'f')
    const end = six.fleet.cut(partitionSides(['d', 'e', 'f'], six.fleet.names))
    await eventually('both halves have a root', async () => {
      const halves = await Promise.all([...'def'].map((name) => six.parentOf(name)))
      return halves.includes('root') && !halves.includes('orphan')
    })
    await six.untilReceived(40)
    end()
    await six.untilWhole()
    await six.untilReceived(40)
    const audit = await six.judge()
    t.deepEqual([audit.lost, audit.twice, audit.unacknowledged], [0, 0, 0], audit.examples.join('\n'))
  },
)

test('a --silence-limit below twice the heartbeat interval is rejected', async (t) => {
  const ended = await runJwp(['server', '-lp', '1', '--heartbeat', '500ms', '--silence-limit', '900ms'])
  t.is(ended.exitCode, 2)
  t.regex(ended.stderr, /\(900 ms\) must be at least twice the heartbeat interval \(500 ms\)/)
})
