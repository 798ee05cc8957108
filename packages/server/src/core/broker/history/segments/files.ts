/**
 * The files under the history: a folder on disk, or memory. Reads are synchronous. Writes are lists of changes, which
 * the core hands to the shell as an effect.
 */
export type ByteRange = readonly [from: number, to: number]

export type FileChange = { readonly name: string } & (
  | { readonly does: 'write'; readonly offset: number; readonly bytes: Uint8Array }
  /** Overwrites with zeros, without extending the file. With `frees`, the disk blocks are released where possible. */
  | { readonly does: 'erase'; readonly ranges: readonly ByteRange[]; readonly frees?: boolean }
  /** Overwrites the bytes from `length` on with zeros, and then truncates the file. */
  | { readonly does: 'truncate'; readonly length: number }
  | { readonly does: 'remove' }
)

/** Changes in stages. Each stage is durable before the next begins. A crash may leave any part of one stage done. */
export type FileWrite = readonly (readonly FileChange[])[]

/** A reading of the machine's clocks, which is opaque to the core. */
export type Moment = readonly number[]

export interface HistoryFiles {
  /** The length of each file, by name. */
  list(): ReadonlyMap<string, number>
  /** Returns fewer bytes if the file is short, missing or unreadable. The caller may keep them. */
  read(name: string, offset: number, length: number): Uint8Array
  /** Names a file in warnings. */
  pathOf(name: string): string
  /** The disk's free space, or Infinity if it is unknown or there is no disk. */
  readonly freeBytes: number
  readonly diskBytes?: number | undefined
  /** Overrides the size at which a segment is full. */
  readonly segmentBytes?: number | undefined
  /** The files end with the process, so they need no manifest and no scrubbing. */
  readonly isVolatile?: boolean
  /** The files in which a write could not overwrite some bytes. The store takes the names, and tries again later. */
  readonly failedErasures?: string[]
  /** The files that another program has removed, replaced or shortened. The store takes the names, and checks them. */
  readonly alteredFiles?: Set<string>
  readonly moment: Moment
  /** A lower bound of the time that has passed since this moment. */
  downtimeSince(moment: Moment): number
}

const kinds = ['segment', 'index', 'manifest-a', 'manifest-b'] as const
export type FileKind = (typeof kinds)[number]

export const fileName = (id: number, kind: FileKind): string => `${String(id).padStart(10, '0')}.${kind}`

/** Undefined for a file that is not the history's. */
export function parseFileName(name: string): { id: number; kind: FileKind } | undefined {
  const kind = kinds.find((each) => name.slice(10) === `.${each}`)
  return kind !== undefined && /^\d{10}/.test(name) ? { id: Number(name.slice(0, 10)), kind } : undefined
}
