import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { publicName, type User } from '../credentials.js'
import type { Program } from '../program.js'
import { proxyPorts } from '../proxies.js'
import type { Site } from '../site.js'
import { installStockPrograms, requireStock } from './install.js'
import { trustingTheCa } from './node-program.js'

/**
 * Starts Node-RED with one MQTT 5 connection through HAProxy, and an "mqtt in" node for each filter. A debug node
 * behind each logs `[debug:FILTER]` and the payload.
 */
export const startNodeRed = (site: Site, user: User, filters: readonly string[]): Promise<Program> =>
  startNodeRedAs(site, { user, password: site.credentials.passwords[user] }, filters)

/**
 * @param more further settings of the broker node
 * @param moreIn further settings of each "mqtt in" node
 */
export async function startNodeRedAs(
  site: Site,
  login: { readonly user: string; readonly password: string },
  filters: readonly string[],
  more: object = {},
  moreIn: object = {},
): Promise<Program> {
  await installStockPrograms()
  const broker = { broker: publicName, port: proxyPorts.mqtt, usetls: true, verifyservercert: true }
  const flows = [
    { id: 'flow', type: 'tab' },
    { id: 'broker', type: 'mqtt-broker', ...broker, protocolVersion: '5', ...more },
    ...filters.flatMap((topic, k) => [
      {
        id: `in${k}`,
        z: 'flow',
        type: 'mqtt in',
        broker: 'broker',
        topic,
        qos: '2',
        ...moreIn,
        wires: [[`log${k}`]],
      },
      { id: `log${k}`, z: 'flow', type: 'debug', name: topic, active: true, console: true, wires: [] },
    ]),
  ]
  const folder = join(site.client.folder, 'node-red')
  mkdirSync(folder)
  writeFileSync(join(folder, 'flows.json'), JSON.stringify(flows))
  writeFileSync(join(folder, 'flows_cred.json'), JSON.stringify({ broker: login }))
  const command = [process.execPath, requireStock.resolve('node-red/red.js'), '--userDir', folder]
  const nodeRed = site.client.start('node-red', command, trustingTheCa)
  await nodeRed.untilPrinted('Connected to broker', 120_000)
  return nodeRed
}

/** The payloads that the node with this filter has received. */
export function receivedBy(nodeRed: Program, filter: string): string[] {
  const logged = [...nodeRed.printed.matchAll(/\[debug:(\S+)\] (.*)\n/g)]
  return logged.filter(([, name]) => name === filter).map(([, , payload]) => payload!)
}
