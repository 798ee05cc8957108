/** CRC-32. zlib's takes ten times as long as the processor's instructions, which `@node-rs/crc32` uses. */
import { createRequire } from 'node:module'
import * as zlib from 'node:zlib'

type Crc32 = (bytes: Uint8Array, seed: number) => number

/** Below this, the call into the addon costs more than it saves. */
const leastAddonBytes = 1_024

let addon: Crc32 | undefined

export const crc32 = (bytes: Uint8Array, seed = 0): number =>
  (bytes.length < leastAddonBytes ? zlib.crc32 : (addon ??= loadAddon()))(bytes, seed)

function loadAddon(): Crc32 {
  try {
    return (createRequire(import.meta.resolve('@jwp/server'))('@node-rs/crc32') as { crc32: Crc32 }).crc32
  } catch {
    // The addon has no binary for this platform.
    return zlib.crc32
  }
}
