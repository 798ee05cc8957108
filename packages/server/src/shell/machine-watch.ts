/**
 * Collects facts about this machine for `jwp doctor`. They are read several times a second while the cluster is being
 * watched.
 */
import { X509Certificate } from 'node:crypto'
import { statfsSync } from 'node:fs'
import { isIP } from 'node:net'
import type { TlsIdentity } from '@jwp/lines'
import { isLoopbackHost, type MachineFacts } from '@jwp/protocol'
import { unauthenticatedLimit } from '@jwp/transport'
import { spaceFrom } from './disk/disk-space.js'

const rememberedMs = 600_000

export class MachineWatch {
  readonly #openFiles = unauthenticatedLimit()?.openFiles
  #certificateEndsMs: number | undefined
  #standstills: { readonly atMs: number; readonly forMs: number }[] = []
  #hasFarClients = false

  constructor(private readonly dataFolder: string | undefined) {}

  shows({ cert }: TlsIdentity): void {
    this.#certificateEndsMs = Date.parse(new X509Certificate(cert).validTo)
  }

  stoodStill(forMs: number): void {
    this.#forgetOld()
    this.#standstills.push({ atMs: performance.now(), forMs })
  }

  clientCame(host: string): void {
    // A socket that is closed already has no address.
    this.#hasFarClients ||= isIP(host) !== 0 && !isLoopbackHost(host)
  }

  facts(): MachineFacts {
    this.#forgetOld()
    return {
      certificateEndsMs: this.#certificateEndsMs,
      disk: this.dataFolder === undefined ? undefined : diskUnder(this.dataFolder),
      openFiles: this.#openFiles,
      stoodStillMs: this.#standstills.reduce((sum, { forMs }) => sum + forMs, 0),
      hasFarClients: this.#hasFarClients,
    }
  }

  #forgetOld(): void {
    this.#standstills = this.#standstills.filter(({ atMs }) => performance.now() - atMs < rememberedMs)
  }
}

function diskUnder(folder: string): MachineFacts['disk'] {
  try {
    return spaceFrom(statfsSync(folder), folder)
  } catch {
    return undefined
  }
}
