/**
 * The home of the record of a cluster that was founded on loopback: a folder for that cluster in the user's state
 * folder, which all its servers use directly.
 */
import { mkdirSync, readdirSync, rmSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { ServerEffectOf, ServerInput } from '@jwp/server/core'
import { stateFolder } from '@jwp/transport/internal'
import { readRecord, writeRecord } from './record-versions.js'
import {
  hasAnyDisk,
  hasEndedForGood,
  hasLockFile,
  isAnyRunning,
  removeEnded,
  takeLock,
  type LockHolder,
} from './server-locks.js'

type Request = ServerEffectOf<'ask-record'>
type Answer = Omit<Extract<ServerInput, { type: 'record-answered' }>, 'nonce' | 'type'>

/** Each start of a cluster without disks leaves a folder behind. The oldest are removed beyond this number. */
export const maxFolders = 64

export class RecordFolder {
  #unlock: (() => void) | undefined
  #isClosed = false

  constructor(
    private readonly handle: (input: ServerInput) => void,
    private readonly holder: () => LockHolder,
  ) {}

  /** Takes this server's lock before it returns, and thus before the root hears that this server is in sync. */
  ask(request: Request): void {
    const folder = join(stateFolder(), 'clusters', request.cluster!.slice(0, 32))
    void this.#serve(folder, request)
      .catch((error: unknown): Answer => ({ info: `${folder}: ${(error as Error).message}` }))
      .then((answer) => {
        if (!this.#isClosed) this.handle({ type: 'record-answered', nonce: request.nonce, ...answer })
      })
  }

  close(): void {
    this.#isClosed = true
    this.#unlock?.()
  }

  async #serve(folder: string, { write }: Request): Promise<Answer> {
    this.#holdLock(folder)
    if (write !== undefined) await writeRecord(folder, write, hasAnyDisk(folder))
    const record = readRecord(folder)
    const members = record?.members ?? []
    // A write may be part of a failover, so the tidying waits for the root's next read.
    if (write === undefined && record?.root.id === this.holder().id) removeEnded(folder, members)
    if (write?.ifVersion === 0) removeOldFolders(dirname(folder))
    const haveMembersEnded = members.length > 0 && members.every((member) => hasEndedForGood(folder, member))
    return { record, haveMembersEnded }
  }

  /** The folder may have been removed since the last request. */
  #holdLock(folder: string): void {
    const holder = this.holder()
    if (this.#unlock !== undefined && hasLockFile(folder, holder)) return
    this.#unlock?.()
    mkdirSync(folder, { recursive: true, mode: 0o700 })
    this.#unlock = takeLock(folder, holder)
  }
}

/** A cluster with disks recreates its record if all its members return, but keeps it for as long as possible. */
function removeOldFolders(parent: string): void {
  try {
    const folders = readdirSync(parent).map((name) => join(parent, name))
    if (folders.length <= maxFolders) return
    const ended = folders
      .filter((path) => !isAnyRunning(path))
      .map((path) => ({ path, hasDisk: hasAnyDisk(path), changedMs: statSync(path).mtimeMs }))
      .sort((a, b) => Number(a.hasDisk) - Number(b.hasDisk) || a.changedMs - b.changedMs)
    for (const { path } of ended.slice(0, folders.length - maxFolders)) rmSync(path, { recursive: true })
  } catch {
    // Another server is removing the same folders.
  }
}
