/** The faults of `npm run reference`, as commands. */
import type { JwpDeployment } from './deployment.js'
import type { Host } from './host.js'
import { slowLink } from './network.js'

interface Fault {
  readonly parameters: string
  readonly effect: string
  inject(deployment: JwpDeployment, words: readonly string[]): Promise<unknown>
}

const hostsIn = ({ site }: JwpDeployment, list: string): Host[] =>
  list.split(',').map((name) => site.host(name))

/** A fault that strikes all the listed hosts at once. */
const onHosts = (effect: string, inject: (deployment: JwpDeployment, host: Host) => unknown): Fault => ({
  parameters: 'HOSTS',
  effect,
  inject: (deployment, [list = '']) =>
    Promise.all(hostsIn(deployment, list).map(async (host) => await inject(deployment, host))),
})

const faults: Readonly<Record<string, Fault>> = {
  kill: onHosts('SIGKILL to the server', (deployment, host) => deployment.server(host).crash()),
  stop: onHosts('SIGTERM to the server', (deployment, host) => deployment.server(host).leave(10_000)),
  start: onHosts('start the server from its disk', (deployment, host) => deployment.startServer(host)),
  restart: onHosts('stop, then start', (deployment, host) => deployment.restartServer(host)),
  pause: onHosts('SIGSTOP to the server', (deployment, host) => deployment.server(host).pause()),
  resume: onHosts('SIGCONT to the server', (deployment, host) => deployment.server(host).resume()),
  drain: onHosts('jwp drain', ({ jwp }, host) => jwp.operate(host, 'drain')),
  undrain: onHosts('jwp drain --undo', ({ jwp }, host) => jwp.operate(host, 'drain', '--undo')),
  'kill-host': onHosts('the host dies silently', ({ site }, host) => site.powerOff(host)),
  'start-host': onHosts('boot it, with its services', (deployment, host) => deployment.bootHost(host)),
  'restart-host': onHosts('kill-host, then start-host', async (deployment, host) => {
    await deployment.site.powerOff(host)
    await deployment.bootHost(host)
  }),
  'pause-host': onHosts('its programs and its link stop', ({ site }, host) => site.suspend(host)),
  'resume-host': onHosts('they continue', ({ site }, host) => site.resume(host)),
  'pause-disk': onHosts('the disk completes no write', (_, host) => host.pauseDisk()),
  'resume-disk': onHosts('it continues', (_, host) => host.resumeDisk()),
  'new-disk': onHosts('replace the disk of a dead host', (_, host) => host.newDisk()),
  partition: {
    parameters: 'HOSTS HOSTS',
    effect: 'drop all packets between two groups',
    inject: (deployment, [side = '', otherSide = '']) =>
      deployment.site.network.partition(hostsIn(deployment, side), hostsIn(deployment, otherSide)),
  },
  isolate: onHosts('partition it from all other hosts', ({ site }, host) => site.network.isolate(host)),
  heal: { parameters: '', effect: 'end all partitions', inject: ({ site }) => site.network.heal() },
  slow: {
    parameters: 'HOST [BYTES/S [MS]]',
    effect: `slow its link; default: ${slowLink.bytesPerSecond} bytes/s, round trip ${slowLink.roundTripMs} ms`,
    inject: ({ site }, [name = '', rate = slowLink.bytesPerSecond, roundTrip = slowLink.roundTripMs]) => {
      const speed = { bytesPerSecond: Number(rate), roundTripMs: Number(roundTrip) }
      if (!(speed.bytesPerSecond > 0 && speed.roundTripMs >= 0))
        throw new Error('slow takes a rate above 0 and a round trip, as plain numbers')
      return site.network.slowDown(site.host(name), speed)
    },
  },
  stall: onHosts('its slow link passes nothing for 4 s', ({ site }, host) => site.network.stall(host, 4_000)),
  silence: onHosts('its open connections go silent', ({ site }, host) =>
    site.network.silenceConnections(host),
  ),
  'new-address': onHosts('a client host changes its address', ({ site }, host) =>
    site.network.changeAddress(host),
  ),
  fast: onHosts('restore its link', ({ site }, host) => site.network.restoreSpeed(host)),
}

export const faultList: string = Object.entries(faults)
  .map(([name, { parameters, effect }]) => `  ${`${name} ${parameters}`.padEnd(28)}${effect}`)
  .join('\n')

/** Resolves when the fault is in effect. */
export async function injectFault(deployment: JwpDeployment, [name = '', ...words]: string[]): Promise<void> {
  if (!Object.hasOwn(faults, name)) throw new Error(`there is no fault "${name}". Use one of:\n${faultList}`)
  await faults[name]!.inject(deployment, words)
}
