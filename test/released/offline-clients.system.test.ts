/** Offline MQTT sessions in a cluster that mixes release 1e06946f, which has the shorter defaults, with this one. */
import { join } from 'node:path'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { RawMqtt } from '../support/raw-mqtt.js'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

const daySeconds = 86_400
const maxSessions = 32

test('old and new servers, with and without a data folder, agree on which sessions have given way', async (t) => {
  const cluster = new RealCluster(t)
  const { jwp: program } = await buildOf('1e06946f')
  const flags = ['--mqtt-max-sessions', String(maxSessions)]
  const onDisk = (letter: string): string[] => [...flags, '--data', join(cluster.folder, letter)]
  await cluster.startClock()
  await cluster.startServer('a', undefined, onDisk('a'), { program })
  await cluster.startServer('b', 'a', onDisk('b'))
  await cluster.startServer('c', 'a', flags)
  await cluster.untilOneTree('a', 'b', 'c')

  const jwp = async (...argv: string[]): Promise<string> => {
    const command = cluster.start('command', 0, argv)
    t.is(await command.ended, 0, command.printed())
    return command.printed()
  }
  const sessionsAt = async (letter: string): Promise<string[]> => {
    const printed = await jwp('sessions', '--offline', '-rp', String(cluster.server(letter).port))
    return (printed.match(/^device-\d+/gm) ?? []).sort()
  }
  /** Leaves an offline session. @returns the expiry that it was granted, in days */
  const visit = async (letter: string, clientId: string): Promise<number> => {
    const client = new RawMqtt(t, cluster.server(letter).port, 5)
    const properties = { sessionExpiryInterval: 0xffffffff }
    const connack = await client.connect({ clientId, clean: false, properties })
    t.is(connack.reasonCode, 0)
    await client.disconnect()
    return connack.properties!.sessionExpiryInterval! / daySeconds
  }

  t.deepEqual(
    [await visit('a', 'device-0'), await visit('b', 'device-1'), await visit('c', 'device-2')],
    [1, 30, 30],
  )
  t.regex(await jwp('doctor', `localhost:${cluster.server('b').port}`), /--backlog-age differs/)

  // Both new servers displace at once, and so often choose the same session.
  for (let round = 1; round <= 60; round++)
    await Promise.all([visit('b', `device-${round}1`), visit('c', `device-${round}2`)])
  const kept = await eventually('all servers have the same sessions', async () => {
    const [atA, ...others] = await Promise.all(['a', 'b', 'c'].map(sessionsAt))
    const hasNewest = atA!.includes('device-601') && atA!.includes('device-602')
    return hasNewest && others.every((each) => String(each) === String(atA)) ? atA : undefined
  })
  t.false(kept.includes('device-0'))
  t.true(kept.length >= maxSessions - 6 && kept.length <= maxSessions + 2, String(kept.length))
})
