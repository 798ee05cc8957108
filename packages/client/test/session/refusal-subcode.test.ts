import test from 'ava'
import { subcodeOf } from '#dist/core/common/refusal-subcode.js'

const released = [
  ['no-root', 'unavailable', 'not decided: this server has no committing root, try again'],
  [
    'restored',
    'bad-session',
    'this cluster was restored from a backup of 2026-12-01, and your session predates the restore: start a new one',
  ],
  ['other-user', 'bad-token', 'the token is not good: it is for a user other than ann'],
  ['publisher-quota', 'no-room', 'a new session cannot publish: it is full'],
] as const

test('a refusal of release 1e06946f gets the subcode that its code and text stand for', (t) => {
  for (const [subcode, code, info] of released) {
    t.is(subcodeOf({ code, info }), subcode)
    t.is(subcodeOf({ code: 'banned', info }), undefined)
  }
})

test('the text of a refusal does not matter if it has a subcode, even an unknown one', (t) => {
  for (const [subcode, code, info] of released) {
    t.is(subcodeOf({ code, subcode, info: 'other words' }), subcode)
    t.is(subcodeOf({ code, subcode: 'of-a-later-release', info }), undefined)
  }
})
