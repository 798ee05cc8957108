/**
 * The per-user folder through which local JWP processes find each other: JWP_RUNTIME_DIR, else a folder in
 * XDG_RUNTIME_DIR, else one under the temporary folder. It holds secrets, so no other user may read it.
 */
import { chmodSync, lstatSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { makeFolder } from '@jwp/transport'

/** @throws Error if the folder cannot be created or belongs to another user */
export function runtimeFolder(): string {
  const { JWP_RUNTIME_DIR, XDG_RUNTIME_DIR } = process.env
  const uid = process.getuid?.() ?? 0
  const folder =
    JWP_RUNTIME_DIR ?? (XDG_RUNTIME_DIR ? join(XDG_RUNTIME_DIR, 'jwp') : join(tmpdir(), `jwp-${uid}`))
  makeFolder(folder, 0o700)
  // Follow a symbolic link only if the path is configured: another user could plant one in a shared folder.
  const info = JWP_RUNTIME_DIR === undefined ? lstatSync(folder) : statSync(folder)
  if (!info.isDirectory())
    throw new Error(`${folder} is not a directory: set JWP_RUNTIME_DIR to a directory you own`)
  if (process.getuid !== undefined && info.uid !== uid) {
    throw new Error(`${folder} belongs to another user: set JWP_RUNTIME_DIR to a directory you own`)
  }
  if ((info.mode & 0o077) !== 0) chmodSync(folder, 0o700)
  return folder
}
