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
import { spaceFrom } from '../disk/folder/disk-space.js'

const rememberedMs = 600_000

export class MachineWatch {
  readonly #openFiles = unauthenticatedLimit()?.openFiles
  #certificateEndsMs: number | undefined
  #stalls: { readonly atMs: number; readonly forMs: number }[] = []
  #hasRemoteClients = false

  constructor(private readonly dataFolder: string | undefined) {}

  setCertificate({ cert }: TlsIdentity): void {
    this.#certificateEndsMs = Date.parse(new X509Certificate(cert).validTo)
  }

  recordStall(forMs: number): void {
    this.#forgetOld()
    this.#stalls.push({ atMs: performance.now(), forMs })
  }

  clientConnected(host: string): void {
    // A socket that is closed already has no address.
    this.#hasRemoteClients ||= isIP(host) !== 0 && !isLoopbackHost(host)
  }

  facts(): MachineFacts {
    this.#forgetOld()
    return {
      certificateEndsMs: this.#certificateEndsMs,
      disk: this.dataFolder === undefined ? undefined : diskUnder(this.dataFolder),
      openFiles: this.#openFiles,
      stoodStillMs: this.#stalls.reduce((sum, { forMs }) => sum + forMs, 0),
      hasFarClients: this.#hasRemoteClients,
    }
  }

  #forgetOld(): void {
    this.#stalls = this.#stalls.filter(({ atMs }) => performance.now() - atMs < rememberedMs)
  }
}

function diskUnder(folder: string): MachineFacts['disk'] {
  try {
    return spaceFrom(statfsSync(folder))
  } catch {
    return undefined
  }
}
