import test from 'ava'
import { LoginQueue, type QueuedLogin } from '#dist/core/protocols/mqtt/login-queue.js'

test('queued logins start in order, alternating between IP addresses, and that of a disconnected client never starts', (t) => {
  const queue = new LoginQueue()
  const started: QueuedLogin[] = []
  const add = (address: string, count: number) =>
    Array.from({ length: count }, () => {
      const login: QueuedLogin = { address, start: () => void started.push(login) }
      queue.add(login)
      return login
    })
  const fleet = add('fleet', 1_000)
  t.is(started.length, 32)
  const other = add('other', 1_000)
  queue.advance()
  t.is(started.length, 64)
  const [late] = add('late', 1)
  queue.remove(fleet[32]!)
  for (const login of [fleet[0]!, fleet[1]!, other[0]!]) queue.remove(login)
  started.length = 0
  queue.advance()
  t.deepEqual(started, [fleet[33], other[32], late])
})
