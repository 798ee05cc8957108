/** MQTT brokers for devices, each of which may use only `dev/NAME/#`. */
import { generateKeyPairSync, sign } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { host, type PeerProcesses } from '../peer-processes.js'
import { whyNotOnPath, type FleetSystem } from '../system.js'
import { startCluster } from './jwp.js'
import { mosquittoCommand, startOne } from './mqtt.js'

const operatorToken = 'the operator of this benchmark'
let keys: ReturnType<typeof newKeys> | undefined

const newKeys = () => generateKeyPairSync('ed25519')
const encoded = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')

function tokenOf(name: string): string {
  const exp = Math.floor(Date.now() / 1_000) + 3_600
  const signed = `${encoded({ alg: 'EdDSA' })}.${encoded({ sub: name, exp })}`
  return `${signed}.${sign(null, Buffer.from(signed), keys!.privateKey).toString('base64url')}`
}

async function startJwp(servers: number, cpuProfiles?: string): Promise<PeerProcesses> {
  const { publicKey } = (keys = newKeys())
  const flagsOf = (server: number, folder: string): string[] => {
    const keyFile = join(folder, `issuer-${server}.pem`)
    writeFileSync(keyFile, publicKey.export({ type: 'spki', format: 'pem' }))
    return [
      ...['--no-balance', '--data', join(folder, `data-${server}`), '--auth-jwt-key', keyFile],
      ...['--access', 'closed', '--operator-token', operatorToken],
    ]
  }
  const processes = await startCluster('jwp-fleet', servers, 'chain', flagsOf, cpuProfiles)
  for (const may of ['publish', 'subscribe']) {
    const answer = await fetch(`http://${host}:${processes.portOf(servers - 1)}/access`, {
      method: 'POST',
      headers: { authorization: `Bearer ${operatorToken}` },
      body: JSON.stringify({ who: 'users', may, filter: 'dev/{user}/#', verdict: 'allow' }),
    })
    if (!answer.ok) throw new Error(await answer.text())
  }
  return processes
}

export const fleets: readonly FleetSystem[] = [
  {
    name: 'jwp-fleet',
    note: 'with --data; devices log in with a JWT',
    whyMissing: () => undefined,
    start: startJwp,
    passwordOf: tokenOf,
  },
  {
    name: 'mosquitto-fleet',
    note: 'one server, nothing stored, no password checked',
    whyMissing: () => whyNotOnPath('mosquitto'),
    start: () =>
      startOne('mosquitto', (port, folder) => {
        const rules = join(folder, 'acl')
        writeFileSync(rules, 'pattern readwrite dev/%u/#\n', { mode: 0o600 })
        // Started as root, Mosquitto would switch to a user who cannot read the ACL file.
        return mosquittoCommand(port, folder, [`acl_file ${rules}`, 'user root'])
      }),
    passwordOf: () => 'unchecked',
  },
]
