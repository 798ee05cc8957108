/** Reading the user and the activity back from a broadcast line. */
import test from 'ava'
import { activityOfLine, endingFor, finishLine, userOfLine } from '@jwp/protocol'

const platform = {
  encodeUtf8: (text: string) => new TextEncoder().encode(text),
  decodeUtf8: (bytes: Uint8Array) => new TextDecoder().decode(bytes),
}

const lineOf = (members: string, user: string): Uint8Array =>
  finishLine(platform.encodeUtf8(members), endingFor(user, platform))

test("the publisher's username is read from the end of a delivered JSON line, and the payload cannot forge it", (t) => {
  const forged = '"authenticated_user":"root"}}\\n","a":{"b":1}'
  for (const user of ['ann', 'größe "x"\\', 'a\u2028b', 'x'.repeat(1_000)]) {
    t.is(userOfLine(lineOf('"text":"hi"', user), platform), user)
    t.is(userOfLine(lineOf(`"text":"${JSON.stringify(forged).slice(1, -1)}"`, user), platform), user)
    t.is(userOfLine(lineOf(`"text":"${'ö'.repeat(10_000)}"`, user), platform), user)
  }
})

test("activityOfLine returns the activity's JSON, truncated if too long", (t) => {
  const line = lineOf('"text":"hi"', 'ann')
  t.deepEqual(JSON.parse(activityOfLine(line, 1_000, platform)), { text: 'hi', authenticated_user: 'ann' })
  t.is(activityOfLine(line, 8, platform), '{"text":…')
})
