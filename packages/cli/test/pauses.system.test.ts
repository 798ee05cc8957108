/**
 * SIGSTOP and SIGCONT on real processes. A pause shorter than the heartbeat timeout (1 s) moves no server. A longer one
 * moves the paused server's children once. On resuming, a server attributes the silence to its own stall, so no other
 * server moves.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import test from 'ava'
import { eventually } from '@jwp/transport'
import { isClean } from '#dist/shared/workload/delivery-audit.js'
import { FleetUnderTest } from './support/fleet-under-test.js'

/** The heartbeat timeout minus one heartbeat and a margin. A pause that overran this on a busy machine is retried. */
const unnoticedMs = 720

for (const [name, role] of [
  ['a', 'the root'],
  ['b', 'an inner server'],
]) {
  test.serial(`pausing ${role} for 0.6 s makes no server change its parent`, async (t) => {
    t.timeout(900_000)
    const six = await FleetUnderTest.startSix(t)
    await six.startClients('c', 'd', 'e', 'f')
    const paused = six.fleet.process(name!)
    for (let tried = 1; ; tried++) {
      const fromMs = performance.now()
      paused.pause()
      await sleep(600)
      paused.resume()
      const tookMs = performance.now() - fromMs
      await six.untilWhole()
      await six.untilReceived(40)
      if (tookMs > unnoticedMs && tried < 5) continue
      t.deepEqual(six.serverEvents.movedBetween(fromMs, performance.now(), ''), [])
      break
    }
    const audit = await six.judge()
    t.true(isClean(audit), audit.examples.join('\n'))
  })
}

test.serial(
  'pausing an inner server for 3 s moves its child once, and resuming it moves no other server',
  async (t) => {
    t.timeout(900_000)
    const six = await FleetUnderTest.startSix(t)
    await six.startClients('a', 'c', 'd', 'e', 'f')
    const paused = six.fleet.process('b')
    const fromMs = performance.now()
    paused.pause()
    await six.untilParent('d', 'a')
    await sleep(Math.max(0, fromMs + 3_000 - performance.now()))
    t.deepEqual(six.serverEvents.movedBetween(fromMs, performance.now(), 'b'), ['d'], 'e and f stay below d')

    const wokeMs = performance.now()
    paused.resume()
    await six.untilWhole()
    await six.untilReceived(40)
    t.deepEqual(six.serverEvents.movedBetween(wokeMs, performance.now(), 'b'), [], 'only itself moves')
    t.is(await six.parentOf('d'), 'a')
    const audit = await six.judge()
    t.true(isClean(audit), audit.examples.join('\n'))
  },
)

test.serial(
  'pausing the root for 3 s makes its children elect a new one, and resuming it moves no other server',
  async (t) => {
    t.timeout(900_000)
    const six = await FleetUnderTest.startSix(t)
    await six.startClients('b', 'c', 'd', 'e', 'f')
    const paused = six.fleet.process('a')
    const fromMs = performance.now()
    paused.pause()
    const orphaned = (): string[] => six.serverEvents.orphanedBetween(fromMs, performance.now(), 'a').sort()
    await eventually('its children find it dead', () => orphaned().length >= 2)
    // Wait for b or c to become root, which can take over three seconds on a busy machine. Compare roots rather than
    // parents, because the election's loser may attach below d, e or f.
    await eventually('one of them leads the other one', async () => {
      const [aboveB, aboveC] = await six.rootsOf('b', 'c')
      return aboveB === aboveC && (aboveB === 'b' || aboveB === 'c')
    })
    await sleep(Math.max(0, fromMs + 3_000 - performance.now()))
    t.deepEqual(orphaned(), ['b', 'c'])

    const wokeMs = performance.now()
    paused.resume()
    await six.untilWhole()
    await six.untilReceived(40)
    t.deepEqual(six.serverEvents.movedBetween(wokeMs, performance.now(), 'a'), [], 'only itself moves')
    const audit = await six.judge()
    t.deepEqual([audit.lost, audit.twice, audit.unacknowledged], [0, 0, 0], audit.examples.join('\n'))
  },
)
