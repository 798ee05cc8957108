/** MQTT brokers for devices, each of which may use only `dev/NAME/#`. */
import { generateKeyPairSync, sign } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { request, type IncomingMessage } from 'node:http'
import { request as requestSecurely } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { host, type PeerProcesses } from '../peer-processes.js'
import { whyNotOnPath, type FleetSystem } from '../system.js'
import { startCluster } from './jwp.js'
import { mosquittoCommand, startOne } from './mqtt.js'
import { startMosquittoTls, startProduction } from './production.js'

const operatorToken = 'the operator of this benchmark'
let keys: ReturnType<typeof newKeys> | undefined

const newKeys = () => generateKeyPairSync('ed25519')
const encoded = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')

function tokenOf(name: string): string {
  const exp = Math.floor(Date.now() / 1_000) + 3_600
  const signed = `${encoded({ alg: 'EdDSA' })}.${encoded({ sub: name, exp })}`
  return `${signed}.${sign(null, Buffer.from(signed), keys!.privateKey).toString('base64url')}`
}

async function startJwp(
  start: (flagsOf: Parameters<typeof startProduction>[0]) => Promise<PeerProcesses>,
): Promise<PeerProcesses> {
  const { publicKey } = (keys = newKeys())
  const flagsOf = (server: number, folder: string): string[] => {
    const keyFile = join(folder, `issuer-${server}.pem`)
    writeFileSync(keyFile, publicKey.export({ type: 'spki', format: 'pem' }))
    return [
      ...['--no-balance', '--data', join(folder, `data-${server}`), '--auth-jwt-key', keyFile],
      ...['--access', 'closed', '--operator-token', operatorToken],
    ]
  }
  const processes = await start(flagsOf)
  for (const may of ['publish', 'subscribe']) await allow(processes, may)
  return processes
}

async function allow({ ports, tls }: PeerProcesses, may: string): Promise<void> {
  const headers = { authorization: `Bearer ${operatorToken}` }
  const options = { host, port: ports.at(-1), path: '/access', method: 'POST', headers, secureContext: tls }
  const sent = (tls === undefined ? request : requestSecurely)(options)
  sent.end(JSON.stringify({ who: 'users', may, filter: 'dev/{user}/#', verdict: 'allow' }))
  const [answer] = (await once(sent, 'response')) as [IncomingMessage]
  const body = await text(answer)
  if (answer.statusCode !== 200) throw new Error(body)
}

function mosquittoRules(folder: string): string[] {
  const rules = join(folder, 'acl')
  writeFileSync(rules, 'pattern readwrite dev/%u/#\n', { mode: 0o600 })
  // Started as root, Mosquitto would switch to a user who cannot read the ACL file.
  return [`acl_file ${rules}`, 'user root']
}

export const fleets: readonly FleetSystem[] = [
  {
    name: 'jwp-fleet',
    note: 'with --data; devices log in with a JWT',
    whyMissing: () => undefined,
    start: (servers, cpuProfiles) =>
      startJwp((flagsOf) => startCluster('jwp-fleet', servers, 'chain', flagsOf, cpuProfiles)),
    passwordOf: tokenOf,
  },
  {
    name: 'mosquitto-fleet',
    note: 'one server, nothing stored, no password checked',
    whyMissing: () => whyNotOnPath('mosquitto'),
    start: () =>
      startOne('mosquitto', (port, folder) => mosquittoCommand(port, folder, mosquittoRules(folder))),
    passwordOf: () => 'unchecked',
  },
  {
    name: 'jwp-production',
    note: 'strict, with three clocks on etcd, and TLS; devices log in with a JWT',
    whyMissing: () => whyNotOnPath('etcd'),
    start: (_, cpuProfiles) => startJwp((flagsOf) => startProduction(flagsOf, cpuProfiles)),
    passwordOf: tokenOf,
  },
  {
    name: 'mosquitto-tls',
    note: 'one server with TLS, nothing stored, no password checked',
    whyMissing: () => whyNotOnPath('mosquitto'),
    start: () => startMosquittoTls(mosquittoRules),
    passwordOf: () => 'unchecked',
  },
]
