/** Resolves the names of other servers and clocks before a failover needs them, and logs slow look-ups. */
import { hostNames } from '@jwp/lines/internal'
import type { Address } from '@jwp/protocol'
import type { ServerProcessOptions } from '../options/server-process-options.js'

/** The most names that are resolved ahead of their use. Contacts come newest first. */
const maxNames = 16
/** How long the start waits for look-ups. That covers three rounds with a silent name server. */
const startWaitMs = 16_000

export class PeerNames {
  readonly #unlogged: string[] = []
  #warn = (warning: string): void => void this.#unlogged.push(warning)
  #endWarnings: (() => void) | undefined

  /** Waits for the first look-ups, since a server that reached no other for that long would found its own tree. */
  async prepareStart(options: ServerProcessOptions, contacts: readonly Address[]): Promise<void> {
    const { remote, peers = [], clock, advertisedHost } = options
    this.#endWarnings = hostNames.onSlow((warning) => this.#warn(warning))
    const hosts = [
      ...peers.map(({ hostname }) => hostname),
      ...[remote ?? [], clock ?? [], clock?.standbys ?? [], contacts].flat().map(({ host }) => host),
    ]
    let timer: NodeJS.Timeout | undefined
    await Promise.race([
      prepare(hosts.filter((host) => host !== advertisedHost)),
      new Promise((resolve) => (timer = setTimeout(resolve, startWaitMs))),
    ])
    clearTimeout(timer)
  }

  logTo(warn: (warning: string) => void): void {
    this.#warn = warn
    for (const warning of this.#unlogged.splice(0)) warn(warning)
  }

  learned(contacts: readonly Address[]): void {
    void prepare(contacts.map(({ host }) => host))
  }

  close(): void {
    this.#endWarnings?.()
  }
}

const prepare = (hosts: readonly string[]): Promise<void> =>
  hostNames.prepare([...new Set(hosts)].slice(0, maxNames))
