/** HAProxy and nginx on the proxy host, with the files in deploy/proxy. */
import { readFileSync } from 'node:fs'
import type { Host } from './host.js'
import { inCheckout } from './paths.js'
import type { Program } from './program.js'

export const proxyPorts = { mqtt: 8883, tcp: 3780, https: 443 }

export const shippedProxyFile = (file: string): string =>
  readFileSync(inCheckout(`deploy/proxy/${file}`), 'utf8')

export async function startHaproxy(
  host: Host,
  configuration = shippedProxyFile('haproxy.cfg'),
): Promise<void> {
  const file = host.configure('haproxy.cfg', configuration)
  // The worker changes its user, and so would outlive this process. It ends with its master.
  await untilListening(host, host.start('haproxy', ['haproxy', '-W', '-db', '-f', file]), proxyPorts.mqtt)
}

export async function startNginx(host: Host, configuration = shippedProxyFile('nginx.conf')): Promise<void> {
  const file = host.configure('nginx.conf', configuration)
  await host.shell('mkdir -p /var/lib/nginx /var/log/nginx')
  // A single process, so that one signal kills or pauses all of it.
  const command = ['nginx', '-c', file, '-g', 'daemon off; master_process off; error_log stderr;']
  await untilListening(host, host.start('nginx', command), proxyPorts.https)
}

export function untilListening(host: Host, program: Program, port: number): Promise<void> {
  return program.until('listens', async () => (await host.run(['ss', '-Hltn', `sport = ${port}`])) !== '')
}
