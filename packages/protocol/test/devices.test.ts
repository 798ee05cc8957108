/** A device is told apart from its user, and from all other users and devices, whatever they are called. */
import { isDevice, maxDeviceBytes, recipientOf, userOfRecipient, whyNoDevice } from '@jwp/protocol'
import test from 'ava'
import * as fc from 'fast-check'

/** Usernames include control characters, because earlier releases allowed such names to be registered. */
const username = fc.string({ unit: fc.constantFrom('a', 'b', '\n', '\u0000'), minLength: 1, maxLength: 4 })
const device = fc.string({ unit: fc.constantFrom('a', 'b', ' '), maxLength: 3 })

test('every user and device has a distinct recipient key', async (t) => {
  await fc.assert(
    fc.property(username, device, username, device, (ann, phone, bob, desktop) => {
      const isSame = ann === bob && phone === desktop
      t.is(recipientOf(ann, phone) === recipientOf(bob, desktop), isSame)
      t.is(userOfRecipient(recipientOf(ann, phone)), ann)
      t.is(isDevice(recipientOf(ann, phone)), phone !== '')
    }),
  )
  t.is(recipientOf('ann'), 'ann', 'as it was before there were devices')
})

test('a device name must be a short, printable string', (t) => {
  for (const name of ['phone', '', 'ann’s desktop', 'é'.repeat(32)]) t.is(whyNoDevice(name), undefined)
  t.regex(whyNoDevice('é'.repeat(33))!, new RegExp(`at most ${maxDeviceBytes} bytes`))
  t.regex(whyNoDevice('a\nb')!, /must not contain control characters/)
  t.regex(whyNoDevice('\ud800')!, /unpaired surrogates/)
  t.regex(whyNoDevice(7)!, /must be a string/)
})
