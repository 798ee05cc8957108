import { caFile, publicName, type User } from '../credentials.js'
import { proxyPorts } from '../proxies.js'
import type { Site } from '../site.js'

/** The command line of `mosquitto_pub` or `mosquitto_sub`, logged in through HAProxy. */
export function mosquitto(site: Site, tool: 'pub' | 'sub', user: User, ...flags: string[]): string[] {
  const address = ['-h', publicName, '-p', String(proxyPorts.mqtt), '--cafile', caFile]
  return [`mosquitto_${tool}`, ...address, '-u', user, '-P', site.credentials.passwords[user], ...flags]
}
