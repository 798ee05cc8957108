/** Injects one planned fault into the reference deployment, and ends it. */
import type { JwpDeployment } from '#support/reference/deployment.js'
import type { Host } from '#support/reference/host.js'
import { startHaproxy, startNginx } from '#support/reference/proxies.js'
import type { Balancer } from '#support/rehearsal/observations.js'
import { pause } from '../processes.js'
import type { Operator } from './operator.js'
import { startSteeredHaproxy } from './steering.js'
import type { FaultKind, PlannedFault } from './schedule.js'

export interface Strike extends Pick<PlannedFault, 'forMs' | 'cutsClients'> {
  readonly deployment: JwpDeployment
  readonly operator: Operator
  readonly host: Host
  readonly isStrict: boolean
  /** The servers' `retention-bytes`. */
  readonly logBytes: number
  /** To be called when the planned duration is over. */
  readonly onRepair: () => void
}

export interface Fault {
  /** What it strikes, if that is not one server. */
  readonly strikes?: 'all servers' | 'no server' | Balancer
  /** The whole host stops answering. */
  readonly isSilent?: boolean
  /** The server's process ends. */
  readonly restarts?: boolean
  /** Resolves when the fault has ended. */
  inject(strike: Strike): Promise<unknown>
}

/** A fault that lasts from `begin` until `end`. */
const between =
  (begin: (strike: Strike) => unknown, end: (strike: Strike) => unknown): Fault['inject'] =>
  async (strike) => {
    await begin(strike)
    await pause(strike.forMs)
    strike.onRepair()
    await end(strike)
  }

const startServer = ({ deployment, host }: Strike): Promise<void> => deployment.startServer(host)
const crash = ({ deployment, host }: Strike): Promise<void> => deployment.server(host).crash()

const partition: Fault = {
  inject: between(
    ({ deployment: { site }, host, cutsClients }) =>
      site.network.partition(
        [host],
        [...site.servers.filter((other) => other !== host), ...(cutsClients ? [site.proxy] : [])],
      ),
    ({ deployment }) => deployment.site.network.heal(),
  ),
}

/** Overflows the majority's log, and the other side's too if that has clients and can commit. */
async function overflow(strike: Strike): Promise<void> {
  const { deployment, operator, host, forMs, cutsClients, isStrict, logBytes } = strike
  const other = deployment.site.servers.find((each) => each !== host)!
  await pause(forMs / 2)
  for (const side of cutsClients || isStrict ? [other] : [other, host])
    await operator.publishFirmware(side, logBytes)
}

const restartProxy = (name: Balancer, start: (host: Host) => Promise<void>): Fault => ({
  strikes: name,
  inject: between(
    ({ deployment }) => deployment.site.proxy.programs.get(name)!.crash(),
    ({ deployment }) => start(deployment.site.proxy),
  ),
})

/** Restarts HAProxy so that all its clients reconnect to one server. */
export const restartHaproxyTowards = (server: Host): Fault =>
  restartProxy('haproxy', (proxy) => startSteeredHaproxy(proxy, [server]))

/** A full disk stops the server, and perhaps the clock and etcd. This starts them again, as systemd would. */
async function freeDisk({ deployment, host }: Strike): Promise<void> {
  await host.shell('rm /var/lib/filler')
  // A process that has already met the full disk may still be handing over its clients.
  await pause(5_000)
  if (host.programs.get('etcd')?.isGone === true) deployment.jwp.startEtcd(host)
  if (host.programs.get('clock')?.isGone === true) await deployment.jwp.startClock(host)
  if (deployment.server(host).isGone) await deployment.startServer(host)
}

/** The available mode has a single clock. */
const clockHostOf = ({ deployment: { jwp }, host }: Strike): Host =>
  jwp.clockHosts.includes(host) ? host : jwp.clockHosts[0]!

export const faults: Readonly<Record<FaultKind, Fault>> = {
  kill: { restarts: true, inject: between(crash, startServer) },
  'kill-host': {
    isSilent: true,
    restarts: true,
    inject: between(
      ({ deployment, host }) => deployment.site.powerOff(host),
      ({ deployment, host }) => deployment.bootHost(host),
    ),
  },
  'isolate-host': {
    isSilent: true,
    inject: between(
      ({ deployment, host }) => deployment.site.network.isolate(host),
      ({ deployment }) => deployment.site.network.heal(),
    ),
  },
  'replace-host': {
    isSilent: true,
    restarts: true,
    inject: between(
      ({ deployment, host }) => deployment.site.powerOff(host),
      async ({ deployment, host }) => {
        await host.newDisk()
        await deployment.bootHost(host)
      },
    ),
  },
  pause: {
    inject: between(
      ({ deployment, host }) => deployment.server(host).pause(),
      ({ deployment, host }) => deployment.server(host).resume(),
    ),
  },
  'pause-host': {
    isSilent: true,
    inject: between(
      ({ deployment, host }) => deployment.site.suspend(host),
      ({ deployment, host }) => deployment.site.resume(host),
    ),
  },
  drain: { restarts: true, inject: between(({ operator, host }) => operator.drain(host), startServer) },
  restart: { restarts: true, inject: ({ deployment, host }) => deployment.restartServer(host) },
  'restart-empty': {
    restarts: true,
    inject: between(async (strike) => {
      await crash(strike)
      await strike.host.shell('rm -r /var/lib/jwp-server')
    }, startServer),
  },
  'brief-partition': partition,
  partition,
  'long-partition': partition,
  'overflowing-partition': { inject: (strike) => Promise.all([partition.inject(strike), overflow(strike)]) },
  'pause-disk': {
    inject: between(
      ({ host }) => host.pauseDisk(),
      ({ host }) => host.resumeDisk(),
    ),
  },
  'pause-all-disks': {
    strikes: 'all servers',
    inject: between(
      ({ deployment }) => Promise.all(deployment.site.servers.map((host) => host.pauseDisk())),
      ({ deployment }) => Promise.all(deployment.site.servers.map((host) => host.resumeDisk())),
    ),
  },
  'full-disk': {
    restarts: true,
    // The allocation fails, but keeps all that it has got.
    inject: between(
      ({ host }) => host.shell('fallocate --length 3G /var/lib/filler 2>/dev/null || true'),
      freeDisk,
    ),
  },
  'restart-haproxy': restartProxy('haproxy', startHaproxy),
  'restart-nginx': restartProxy('nginx', startNginx),
  'restart-clock': {
    strikes: 'no server',
    inject: between(
      (strike) => clockHostOf(strike).programs.get('clock')!.crash(),
      (strike) => strike.deployment.jwp.startClock(clockHostOf(strike)),
    ),
  },
}
