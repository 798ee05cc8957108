import { caFile, publicName, type User } from '../credentials.js'
import { besideSource } from '../paths.js'
import type { Program } from '../program.js'
import { proxyPorts } from '../proxies.js'
import type { Site } from '../site.js'

/** Starts `paho-device.py` behind HAProxy, with the status topic dev/USER/status. */
export async function startPahoDevice({ client, credentials }: Site, user: User): Promise<Program> {
  const login = [publicName, String(proxyPorts.mqtt), caFile, user, credentials.passwords[user]]
  // Debian's packages are visible only to Debian's interpreter.
  const command = ['/usr/bin/python3', besideSource('stock/paho-device.py'), ...login, `dev/${user}/status`]
  const device = client.start('paho-device', command)
  await device.untilPrinted('retained online')
  return device
}
