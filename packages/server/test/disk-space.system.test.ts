/** Free space on file systems whose transfer size is not their block size. */
import { statfsSync } from 'node:fs'
import test from 'ava'
import { spaceFrom } from '#dist/shell/disk/folder/disk-space.js'

const virtiofs = { bsize: 1_048_576, blocks: 1_000, bavail: 10 }

test("if Node does not report a file system's block size (frsize), the operating system is queried for it", (t) => {
  t.is(spaceFrom(virtiofs, '/proc').freeBytes, 10 * statfsSync('/proc').bsize)
  t.is(spaceFrom(virtiofs, '/proc/missing').freeBytes, 10 * virtiofs.bsize)
})
