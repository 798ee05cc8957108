/** In strict mode, a server that wakes from SIGSTOP applies the bans that it has missed before it publishes anything. */
import { join } from 'node:path'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { LineClient } from '../support/line-client.js'
import { RawMqtt } from '../support/raw-mqtt.js'
import { RealCluster } from '../support/real-cluster.js'

for (const [paused, other] of [
  ['a', 'b'],
  ['b', 'a'],
] as const)
  test.serial(
    `a paused ${paused === 'a' ? 'root' : 'child'} publishes nothing that a user sent after its ban, and all that others sent`,
    async (t) => {
      const cluster = new RealCluster(t, { productTimeouts: true })
      await cluster.startClock()
      for (const letter of ['a', 'b', 'c']) {
        const flags = ['--strict', '--data', join(cluster.folder, letter)]
        await cluster.startServer(letter, letter === 'a' ? undefined : 'a', flags)
      }
      const untilMembers = (count: number) =>
        eventually(`${count} members commit`, async () => {
          const { members, service } = (await cluster.status(other))?.strict ?? {}
          return service === 'on' && members?.length === count
        })
      await untilMembers(3)
      const { port, child } = cluster.server(paused)
      const logIn = async (username: string) => {
        const [lines, mqtt] = [new LineClient(t, port), new RawMqtt(t, port, 5)]
        t.like(await lines.ask({ command: 'REGISTER', username, secret: 'secret' }), {
          command: 'REGISTER_SUCCESS',
        })
        lines.send({ command: 'LOGIN', username, secret: 'secret' })
        await lines.take('LOGIN_SUCCESS')
        await mqtt.connect({ clientId: username, username, password: Buffer.from('secret') })
        const publish = (): void => {
          lines.send({ command: 'ACTIVITY_MESSAGE', activity: { text: username } })
          mqtt.send(mqtt.publishPacket('t', username, { qos: 1 }))
        }
        return { lines, mqtt, publish }
      }
      const [eve, ann] = [await logIn('eve'), await logIn('ann')]

      child.kill('SIGSTOP')
      await untilMembers(2)
      const otherPort = cluster.server(other).port
      const [lines, mqtt] = [new LineClient(t, otherPort), new RawMqtt(t, otherPort, 5)]
      t.like(await lines.ask({ command: 'LOGIN', username: 'anonymous' }), { command: 'LOGIN_SUCCESS' })
      await mqtt.connect()
      await mqtt.subscribe('t')
      t.is(await cluster.start('operator', 0, ['users', 'ban', 'eve', '-rp', String(otherPort)]).ended, 0)
      eve.publish()
      ann.publish()
      ann.lines.end()
      child.kill('SIGCONT')

      await Promise.all([eve.lines.untilClosed(), ann.lines.untilClosed(), ann.mqtt.take('puback')])
      await ann.mqtt.publish('t', 'end')
      const payloads = (await mqtt.messagesUntil('end')).map(({ payload }) => payload.toString())
      t.deepEqual(payloads, ['ann'])
      lines.send({ command: 'ACTIVITY_MESSAGE', activity: { text: 'end' } })
      const texts = () => lines.lines.flatMap(({ activity }) => (activity as { text?: string })?.text ?? [])
      await eventually('the last message arrives', () => texts().includes('end'))
      t.deepEqual(texts(), ['ann', 'end'])
    },
  )
