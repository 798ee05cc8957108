import test from 'ava'
import { addressOf, join, start } from '../support/real-tree.js'

test('errors escape the control characters of topics, filters and option names', async (t) => {
  const server = await start()
  t.teardown(() => server.kill())
  const servers = addressOf(server)
  const connection = await join(t, { servers })
  const calls = ['\u001b', '\n', '\u007f', '\u009b', '\u2028', '\u202e'].flatMap((character) => {
    const text = `a${character}b`
    return [
      () => connection.send({}, { topic: `${text}/#` }),
      () => connection.request(text, {}, { withinMs: 50 }),
      () => connection.subscribe(`${text}/#/c`).ready,
      () => connection.send({}, { [text]: true }),
      () => join(t, { servers, username: text, secret: 'wrong' }),
    ]
  })
  for (const call of calls) {
    const { message } = await t.throwsAsync(async () => call())
    t.notRegex(message, /[\p{Cc}\p{Cf}\p{Zl}]/u)
  }
})
