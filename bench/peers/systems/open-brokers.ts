/**
 * The MQTT brokers for the random-traffic workloads: JWP, a minimal baseline server and Mosquitto, all without logins.
 */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { whyNotOnPath, type OpenBroker } from '../system.js'
import { startCluster } from './jwp.js'
import { mosquittoCommand, startOne } from './mqtt.js'
import { startMosquittoTls, startProduction } from './production.js'
import { serverFile, startOrdered } from './references.js'

const diskFlags = (server: number, folder: string): string[] => [
  '--no-balance',
  '--data',
  join(folder, `data-${server}`),
]

function jwp(name: string, note: string, hasDisk: boolean): OpenBroker {
  const flagsOf = hasDisk ? diskFlags : () => ['--no-balance']
  return {
    name,
    note,
    whyMissing: () => undefined,
    start: (servers, cpuProfiles) => startCluster(name, servers, 'chain', flagsOf, cpuProfiles),
  }
}

function baseline(name: string, note: string, hasDisk: boolean): OpenBroker {
  return {
    name,
    note,
    whyMissing: () => undefined,
    start: (servers) => startOrdered('ordered-mqtt', servers, 'chain', hasDisk),
  }
}

const onDisk = jwp('jwp-mqtt-data', 'MQTT with --data: replicated and fsynced before PUBACK', true)

export const openBrokers: readonly OpenBroker[] = [
  jwp('jwp-mqtt', 'MQTT in memory', false),
  onDisk,
  {
    ...onDisk,
    name: 'jwp-mqtt-counted',
    note: 'the same, and each server counts its allocations',
    start(servers, cpuProfiles) {
      // The servers inherit this variable. Other measurements do not, because each runs in its own process.
      process.env['NODE_OPTIONS'] = `--import=${pathToFileURL(serverFile('allocation-counter')).href}`
      return onDisk.start(servers, cpuProfiles)
    },
  },
  {
    name: 'jwp-production',
    note: 'strict, with three clocks on etcd, and TLS',
    whyMissing: () => whyNotOnPath('etcd'),
    start: (_, cpuProfiles) => startProduction(diskFlags, cpuProfiles),
  },
  {
    name: 'mosquitto-tls',
    note: 'one server with TLS, nothing stored',
    whyMissing: () => whyNotOnPath('mosquitto'),
    // Started as root, Mosquitto would switch to a user who cannot read the key.
    start: () => startMosquittoTls(() => ['user root']),
  },
  baseline('ref-node-mqtt', "JWP's message flow for MQTT packets, with one topic lookup per server", false),
  baseline('ref-node-mqtt-data', 'the same, with fsync before PUBACK', true),
  {
    name: 'mosquitto',
    note: 'one server, nothing stored',
    whyMissing: () => whyNotOnPath('mosquitto'),
    start: () => startOne('mosquitto', mosquittoCommand),
  },
]
