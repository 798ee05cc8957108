/** Behaviour that depends on Linux's /proc. */
import { closeSync, openSync } from 'node:fs'
import { makeFolder } from '@jwp/transport'
import test from 'ava'
import { OpenDescriptors } from '#dist/open-descriptors.js'

test('descriptors that are opened and closed are counted', (t) => {
  // A listing may be up to a minute old: here each count is asked of another one.
  const count = (): number => new OpenDescriptors().count()
  const before = count()
  const opened = Array.from({ length: 50 }, () => openSync('/dev/null', 'r'))
  t.is(count() - before, 50)
  for (const descriptor of opened) closeSync(descriptor)
  t.is(count(), before)
})

// Node's mkdirSync with `recursive` never returns from this one.
test('where no folder can be made, the system says so once', (t) => {
  t.throws(() => makeFolder('/proc/jwp/x', 0o700), { code: 'ENOENT' })
})
