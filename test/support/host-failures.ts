/**
 * Fails one whole host of the reference deployment after another, with its server, clock and etcd member. Each server
 * has an MQTT client that is connected to it directly, and shows when commits resume.
 */
import { eventually } from '@jwp/transport'
import { caFile } from './reference/credentials.js'
import type { JwpDeployment } from './reference/deployment.js'
import type { Host } from './reference/host.js'
import { MqttJs, type MqttJsClient } from './reference/stock/mqtt-js.js'

/** What the failing host leads. It may lead more than that. */
export const leaderships = ['etcd', 'the clocks', 'the tree'] as const
export type Leadership = (typeof leaderships)[number]

export const hostFaults = ['is cut off', 'loses power'] as const
export type HostFault = (typeof hostFaults)[number]

export interface HostFailure {
  readonly victim: Host
  /** From the start of the fault until both other servers have delivered a message that was published after it. */
  readonly resumedMs: number
  /** The other hosts whose server has disconnected its client. */
  readonly disconnecting: readonly string[]
}

const topic = 'dev/probe'
const trafficEveryMs = 100

export class HostFailures {
  readonly #probes = new Map<Host, MqttJsClient>()
  #traffic: NodeJS.Timeout | undefined
  #sent = 0

  constructor(private readonly deployment: JwpDeployment) {}

  async start(): Promise<void> {
    const { site } = this.deployment
    // The leading clock renews its lease only while messages arrive.
    const doors = new MqttJs(site, await site.addClientHost('doors'))
    const senders = await Promise.all(site.servers.map((at) => doors.connect('door', { at })))
    this.#traffic = setInterval(() => {
      senders[this.#sent++ % senders.length]!.send('dev/door/state', 'shut')
    }, trafficEveryMs).unref()
    const mqtt = new MqttJs(site)
    for (const at of site.servers) {
      const probe = await mqtt.connect('backend', { at, session: `probe-${at.name}` })
      await probe.subscribe(topic)
      this.#probes.set(at, probe)
    }
  }

  stop(): void {
    clearInterval(this.#traffic)
  }

  /** Waits until the cluster is whole, fails a host until commits have resumed, and brings it back. */
  async fail(leads: Leadership, fault: HostFault): Promise<HostFailure> {
    const { site } = this.deployment
    await this.#untilWhole()
    const victim = await eventually(`a host leads ${leads}`, () => this.#leaderOf(leads), undefined, 100)
    const others = site.servers.filter((host) => host !== victim)
    const closes = (host: Host): number => this.#probes.get(host)!.events('close').length
    const closesBefore = others.map(closes)
    const startMs = performance.now()
    await (fault === 'is cut off' ? site.network.partition([victim], others) : site.powerOff(victim))
    await this.#untilDelivered(others)
    const resumedMs = performance.now() - startMs
    const disconnecting = others.filter((host, k) => closes(host) > closesBefore[k]!).map(({ name }) => name)
    await (fault === 'is cut off' ? site.network.heal() : this.deployment.bootHost(victim))
    return { victim, resumedMs, disconnecting }
  }

  async #untilDelivered(hosts: readonly Host[]): Promise<void> {
    const deliver = async (probe: MqttJsClient): Promise<void> => {
      const text = String(this.#sent++)
      probe.send(topic, text)
      await probe.untilReceived(topic, text)
    }
    await Promise.all(hosts.map((host) => deliver(this.#probes.get(host)!)))
  }

  async #untilWhole(): Promise<void> {
    const { site, jwp } = this.deployment
    const isWhole = async (): Promise<boolean> => {
      const root = await jwp.status(await jwp.untilOneTree())
      return root?.strict?.members.length === site.servers.length && root.clock.mode === 'clock'
    }
    await eventually('all servers are members', isWhole, undefined, 200)
    for (const [host, probe] of this.#probes) {
      const usesEtcd = async (): Promise<boolean> => {
        const status = await this.#clockStatus(host)
        return status !== undefined && status.trouble === undefined
      }
      await eventually(`the clock on ${host.name} uses etcd`, usesEtcd, undefined, 200)
      // A client of a host that has lost power learns of it only when it sends something.
      await probe.publish('dev/wake', String(this.#sent++))
      await probe.untilConnected()
    }
    await this.#untilDelivered(site.servers)
  }

  async #leaderOf(leads: Leadership): Promise<Host | undefined> {
    const { site, jwp } = this.deployment
    if (leads === 'the tree') return jwp.untilOneTree()
    if (leads === 'the clocks') {
      const statuses = await Promise.all(site.servers.map((host) => this.#clockStatus(host)))
      return site.servers.find((_, k) => statuses[k]?.isLeader === true)
    }
    const terms = site.servers.map(({ programs }) =>
      Math.max(
        0,
        ...Array.from(programs.get('etcd')!.printed.matchAll(/became leader at term (\d+)/g), ([, term]) =>
          Number(term),
        ),
      ),
    )
    return site.servers[terms.indexOf(Math.max(...terms))]
  }

  async #clockStatus(host: Host): Promise<{ isLeader: boolean; trouble?: string } | undefined> {
    const url = `https://${host.name}:3779/status`
    const text = await host
      .run(['curl', '--silent', '--fail', '--max-time', '5', '--cacert', caFile, url])
      .catch(() => undefined)
    return text === undefined ? undefined : (JSON.parse(text) as { isLeader: boolean; trouble?: string })
  }
}
