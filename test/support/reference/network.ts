/**
 * The hosts' network: a router in a namespace of its own, with one link to each host and none to the outside. Its faults
 * drop packets silently, and outlast a host's reboot.
 */
import { appendFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { Host } from './host.js'
import { besideSource } from './paths.js'

export interface LinkSpeed {
  /** In each direction. */
  readonly bytesPerSecond: number
  readonly roundTripMs: number
}

/** A phone with poor reception. */
export const slowLink: LinkSpeed = { bytesPerSecond: 40_000, roundTripMs: 600 }

const gateway = '10.0.0.1'
/** The router's rules apply in this order, before its ordinary routes. */
const priority = { partition: 100, delayed: 200, slow: 300 }

export class Network {
  readonly router: Host
  readonly #hostsFile: string
  readonly #addresses = new Map<Host, readonly string[]>()
  readonly #slowed = new Set<Host>()

  constructor(root: string) {
    this.router = new Host('router', root)
    this.#hostsFile = join(root, 'hosts')
    writeFileSync(this.#hostsFile, '127.0.0.1 localhost\n')
  }

  async start(): Promise<void> {
    await this.router.boot()
    await this.router.shell(`
      cd /proc/sys/net/ipv4
      echo 1 >ip_forward
      echo 0 | tee conf/all/rp_filter conf/default/rp_filter conf/all/send_redirects conf/default/send_redirects
      ip address add ${gateway}/32 dev lo
      ip route add blackhole default`)
  }

  /** Assigns addresses to a host. Its name and aliases resolve to the first. */
  register(host: Host, addresses: readonly string[], aliases: readonly string[] = []): void {
    this.#addresses.set(host, addresses)
    appendFileSync(this.#hostsFile, `${addresses[0]} ${[host.name, ...aliases].join(' ')}\n`)
  }

  addressOf(host: Host): string {
    return this.#addresses.get(host)![0]!
  }

  /** Links a host that has just booted to the router. */
  async plug(host: Host): Promise<void> {
    await this.router.shell(`ip link add name ${linkOf(host)} type veth peer name eth0 netns ${host.pid}`)
    const addresses = this.#addresses.get(host)!.map((address) => `ip address add ${address}/32 dev eth0`)
    await host.shell(`
      ${addresses.join('\n')}
      ip link set dev eth0 up
      ip route add 10.0.0.0/24 via ${gateway} dev eth0 onlink`)
    await this.unmute(host)
  }

  async unplug(host: Host): Promise<void> {
    await this.router.shell(`ip link delete dev ${linkOf(host)}`)
  }

  /** Drops all packets of a host until `unmute` or its next boot, whatever happens to partitions. */
  async mute(host: Host): Promise<void> {
    await this.router.shell(`ip link set dev ${linkOf(host)} down`)
  }

  async unmute(host: Host): Promise<void> {
    const routes = this.#addresses
      .get(host)!
      .map((address) => `ip route replace ${address} dev ${linkOf(host)}`)
    await this.router.shell([`ip link set dev ${linkOf(host)} up`, ...routes].join('\n'))
  }

  /** Drops all packets between the two groups, until `heal`. Partitions add up. */
  async partition(side: readonly Host[], otherSide: readonly Host[]): Promise<void> {
    const addressesOf = (hosts: readonly Host[]) => hosts.flatMap((host) => this.#addresses.get(host)!)
    const rules = addressesOf(side).flatMap((one) =>
      addressesOf(otherSide).flatMap((other) => [`from ${one} to ${other}`, `from ${other} to ${one}`]),
    )
    // The kernel refuses a rule that it already has.
    const add = (rule: string): string =>
      `[ -n "$(ip rule list ${rule})" ] || ip rule add priority ${priority.partition} ${rule} blackhole`
    await this.router.shell(rules.map(add).join('\n'))
  }

  /** Cuts a host off from all others, including its clients. */
  isolate(host: Host): Promise<void> {
    const others = [...this.#addresses.keys()].filter((other) => other !== host)
    return this.partition([host], others)
  }

  /** Ends all partitions. */
  async heal(): Promise<void> {
    await this.router.shell(`ip rule flush priority ${priority.partition}`)
  }

  /** Slows down a host's link, also for its open connections, until `restoreSpeed`. */
  async slowDown(host: Host, { bytesPerSecond, roundTripMs }: LinkSpeed = slowLink): Promise<void> {
    await this.restoreSpeed(host)
    const { device, table, rules } = this.#detourOf(host)
    const settings = [device, this.addressOf(host), String(bytesPerSecond), String(roundTripMs)]
    const relay = this.router.start(device, ['/usr/bin/python3', besideSource('slow-link.py'), ...settings])
    await relay.untilPrinted('ready')
    await this.router.shell(`
      ip link set dev ${device} up txqueuelen 10000
      ip route add default dev ${device} table ${table}
      ${rules.map((rule) => `ip rule add ${rule}`).join('\n')}`)
    this.#slowed.add(host)
  }

  /** Holds back all packets on a host's slow link for a while, as a tunnel does. None is lost. */
  async stall(host: Host, forMs: number): Promise<void> {
    if (!this.#slowed.has(host)) throw new Error(`the link of ${host.name} is not slow`)
    const relay = this.router.programs.get(this.#detourOf(host).device)!
    relay.pause()
    await setTimeout(forMs)
    relay.resume()
  }

  /** Drops the packets of a host's open TCP connections until `heal`, as a NAT that has forgotten them does. */
  async silenceConnections(host: Host): Promise<void> {
    const address = this.addressOf(host)
    const sockets = await host.run(['ss', '-Htn', 'state', 'established', 'src', address])
    const rules = [...sockets.matchAll(new RegExp(`${address}:(\\d+)`, 'g'))].flatMap(([, port]) => [
      `from ${address} ipproto tcp sport ${port}`,
      `to ${address} ipproto tcp dport ${port}`,
    ])
    if (rules.length === 0) throw new Error(`the host ${host.name} has no connection`)
    const add = (rule: string): string => `ip rule add priority ${priority.partition} ${rule} blackhole`
    await this.router.shell(rules.map(add).join('\n'))
  }

  /** Gives a client host another address, as a change of network does. Its link is fast again afterwards. */
  async changeAddress(host: Host): Promise<void> {
    await this.restoreSpeed(host)
    const taken = [...this.#addresses.values()].flat().map((address) => Number(address.split('.')[3]))
    this.#addresses.set(host, [`10.0.0.${Math.max(200, ...taken) + 1}`])
    await this.unplug(host)
    await this.plug(host)
  }

  /** Packets that are still on the slow link are lost. */
  async restoreSpeed(host: Host): Promise<void> {
    if (!this.#slowed.delete(host)) return
    const { device, rules } = this.#detourOf(host)
    await this.router.shell(rules.map((rule) => `ip rule delete ${rule}`).join('\n'))
    await this.router.programs.get(device)!.crash()
  }

  /** The routing that sends a host's packets through `slow-link.py` once. */
  #detourOf(host: Host): { device: string; table: number; rules: string[] } {
    const address = this.addressOf(host)
    const table = 1_000 + Number(address.split('.')[3])
    const device = `slow-${table}`
    const rules = [
      `priority ${priority.delayed} iif ${device} lookup main`,
      `priority ${priority.slow} from ${address} lookup ${table}`,
      `priority ${priority.slow} to ${address} lookup ${table}`,
    ]
    return { device, table, rules }
  }
}

const linkOf = (host: Host): string => `to-${host.name}`
