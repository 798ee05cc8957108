/** Session Present = 0 tells a client to subscribe again, so it must reach the client. */
import test from 'ava'
import { connectPacket, HistoryCore } from './support/history-core.js'

const connect = connectPacket({})

function isPresentNext(s: HistoryCore): boolean | undefined {
  const { send } = s.openMqtt()
  send(connect)
  s.lone.pass(600)
  const connack = send({ type: 'disconnect', reason: 0 }).find((packet) => packet.type === 'connack')
  return connack?.sessionPresent
}

test('a connection that ends before its CONNACK does not hide from the next one that the session is new', (t) => {
  const s = new HistoryCore()
  for (let k = 0; k < 2; k++) t.deepEqual(s.openMqtt().close(connect), [])
  t.deepEqual([isPresentNext(s), isPresentNext(s)], [false, true])
})

test('a session that its client knows stays present after a connection that ends before its CONNACK', (t) => {
  const s = new HistoryCore()
  const first = s.openMqtt()
  t.like(first.send(connect), [{ type: 'connack', sessionPresent: false }])
  first.close()
  s.openMqtt().close(connect)
  t.true(isPresentNext(s))
})
