/** Behaviour that depends on Linux's /proc. */
import { closeSync, openSync } from 'node:fs'
import { makeFolder } from '@jwp/transport'
import test from 'ava'
import { OpenDescriptors } from '#dist/open-descriptors.js'

test('descriptors that are opened and closed are counted', (t) => {
  // Use a new instance for each count, since one may cache its listing for a minute.
  const count = (): number => new OpenDescriptors().count()
  const before = count()
  const opened = Array.from({ length: 50 }, () => openSync('/dev/null', 'r'))
  t.is(count() - before, 50)
  for (const descriptor of opened) closeSync(descriptor)
  t.is(count(), before)
})

// Node's recursive mkdirSync never returns for this path.
test('makeFolder fails with ENOENT under /proc instead of looping', (t) => {
  t.throws(() => makeFolder('/proc/jwp/x', 0o700), { code: 'ENOENT' })
})
