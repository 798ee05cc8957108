import test from 'ava'
import { serverSettingsOf } from '#dist/actions/server/server-settings.js'

test('jwp server leaves the mode open without a flag, instead of choosing --no-strict', (t) => {
  t.is(serverSettingsOf({ lp: 3781 }).strict, undefined)
  t.true(serverSettingsOf({ lp: 3781, strict: true }).strict)
  t.false(serverSettingsOf({ lp: 3781, strict: false }).strict)
})
