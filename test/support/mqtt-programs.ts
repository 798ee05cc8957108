/** The programs that MQTT scenarios run beside the servers. */
import { fileURLToPath } from 'node:url'
import { eventually } from '@jwp/transport'
import type { RealCluster } from './real-cluster.js'

const pahoClient = fileURLToPath(new URL('../../support/paho-client.py', import.meta.url))

export interface Account {
  readonly username: string
  readonly password: string
}

/** `jwp users add` at this server. */
export async function addUser(cluster: RealCluster, letter: string): Promise<Account> {
  const account = { username: 'fleet', password: 'horse battery' }
  const port = String(cluster.server(letter).port)
  const command = cluster.start('users', 0, [
    'users',
    'add',
    account.username,
    '-rp',
    port,
    '--new-secret',
    account.password,
  ])
  if ((await command.ended) !== 0) throw new Error(command.printed())
  return account
}

/** Starts `paho-client.py`, and waits until it has subscribed. */
export async function startPaho(
  cluster: RealCluster,
  port: number,
  { username, password }: Account,
  version: 4 | 5,
) {
  // Debian's packages are visible only to Debian's interpreter.
  const paho = cluster.startCommand('paho', 0, [
    '/usr/bin/python3',
    '-u',
    pahoClient,
    String(port),
    String(version),
    username,
    password,
  ])
  await eventually(
    () => `Paho has subscribed: ${paho.printed()}`,
    () => paho.printed().includes('subscribed\n'),
  )
  return {
    publish: (topic: string, qos: number, n: number) =>
      void paho.child.stdin!.write(`${topic} ${qos} ${n}\n`),
    /** The numbers that Paho has received on this topic. */
    received: (topic: string) =>
      [...paho.printed().matchAll(new RegExp(`^${topic} (\\d+)\n`, 'gm'))].map(([, n]) => Number(n)),
  }
}
