/** Two faults in one round can overlap, so that a process is killed while it restarts. */
import test, { type ExecutionContext } from 'ava'
import { RelayedProcess } from '#dist/actions/chaos/fleet/relayed-process.js'
import { eventually, freePort, Relay } from '@jwp/transport'

async function behindRelay(t: ExecutionContext): Promise<{ process: RelayedProcess; ends: string[] }> {
  const relay = await Relay.listen({ target: { host: '127.0.0.1', port: await freePort() } })
  const ends: string[] = []
  const process = new RelayedProcess('clock', relay, (name) => ends.push(name))
  t.teardown(() => {
    process.endAtOnce()
  })
  return { process, ends }
}

test('a process killed during start-up is not a failure, but one that exits by itself is', async (t) => {
  const { process, ends } = await behindRelay(t)
  const starting = process.start({ label: 'the clock', argv: ['clock', '-lp', String(await freePort())] })
  await process.kill()
  await t.notThrowsAsync(starting)
  t.false(process.isRunning)
  t.deepEqual(ends, [])
  await t.throwsAsync(process.start({ label: 'the clock', argv: ['clock', '-lp', 'none'] }), {
    message: /^the clock did not start: /,
  })
  await eventually('its end is told', () => ends.length === 1)
})
