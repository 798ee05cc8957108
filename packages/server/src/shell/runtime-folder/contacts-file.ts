/** Stores the addresses of known servers for the next start, in one file per listening port. */
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import type { Address } from '@jwp/protocol'
import { MalformedMessage, addressFromWire } from '@jwp/protocol'
import { readPrivateJson, writePrivateJson } from '../common/private-file.js'
import { runtimeFolder } from './runtime-folder.js'
import { removeStaleFiles } from './stale-files.js'

/** Contacts change in bursts while a tree heals; only the last state needs to reach the disk. */
const settleMs = 200

/** Where other servers are remembered for the next start. */
export interface ContactsKeeper {
  readonly contacts: readonly Address[]
  remember(contacts: readonly Address[]): void
  /** Writes the contacts again, in case their file was deleted. */
  rememberAgain?(): void
  /** Writes any pending contacts. */
  close(): Promise<void>
}

/** The contacts that the previous server on this port stored. */
export function rememberedAt(key: string): readonly Address[] {
  let stored: unknown
  try {
    stored = readPrivateJson(pathOf(key))
  } catch {
    // A folder that cannot be used holds no contacts. Writing to it will report the fault.
  }
  if (!Array.isArray(stored)) return []
  try {
    return stored.flatMap((each: { checksum?: unknown }) => {
      const address = addressFromWire(each)
      // Older releases write no checksum.
      return each.checksum === undefined || each.checksum === checksumOf(address) ? [address] : []
    })
  } catch (error) {
    if (error instanceof MalformedMessage) return []
    throw error
  }
}

const checksumOf = (address: Address): number => crc32(JSON.stringify(address, Object.keys(address).sort()))

/** The folder may be gone: systemd removes XDG_RUNTIME_DIR when its user logs out. */
const pathOf = (key: string): string => join(runtimeFolder(), `contacts-${key}.json`)

export class ContactsFile implements ContactsKeeper {
  #latest: readonly Address[] | undefined
  #written: readonly Address[] | undefined
  #timer: NodeJS.Timeout | undefined

  /** @param onError is called with the error each time a write fails */
  constructor(
    private readonly key: string,
    private readonly onError: (error: unknown) => void,
  ) {
    removeStaleFiles(Date.now())
  }

  get contacts(): readonly Address[] {
    return rememberedAt(this.key)
  }

  remember(contacts: readonly Address[]): void {
    this.#latest = contacts
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined
      this.#write()
    }, settleMs).unref()
  }

  rememberAgain(): void {
    const contacts = this.#latest ?? this.#written
    if (contacts !== undefined) this.remember(contacts)
  }

  /** Writes any pending contacts. */
  close(): Promise<void> {
    clearTimeout(this.#timer)
    this.#write()
    return Promise.resolve()
  }

  #write(): void {
    if (this.#latest === undefined) return
    try {
      const checked = this.#latest.map((each) => ({ ...each, checksum: checksumOf(addressFromWire(each)) }))
      writePrivateJson(pathOf(this.key), checked)
      this.#written = this.#latest
      this.#latest = undefined
    } catch (error) {
      // Contacts help the next start; this run does not need the file.
      this.onError(error)
    }
  }
}
