/** The position of an event stream that reconnects while it still reads history. */
import test from 'ava'
import { anonymous, asEpoch, asPublisherId, asSessionToken } from '@jwp/protocol'
import { EventSession, parseEventId } from '@jwp/server/core'

const epoch = asEpoch('1.a#1')
const publisher = asPublisherId('p')

/** One connection that resumes at `lastId`, and is subscribed at `liveFrom`. */
function resume(lastId: string, liveFrom: number) {
  const cursor = parseEventId(lastId)!
  let text = ''
  const session = new EventSession(
    {
      credentials: { username: anonymous },
      filters: ['room/+'],
      from: { last: 5 },
      resume: { cursor, lineage: [[epoch, cursor.index]], session: asSessionToken('0'.repeat(32)) },
    },
    {
      toServer: () => undefined,
      write: (more) => (text += more),
      reject: () => undefined,
      end: () => undefined,
    },
  )
  session.command({ command: 'LOGIN_SUCCESS', info: '' })
  session.command({ command: 'SUBSCRIBED', filters: ['room/+'], replay: true, epoch, index: liveFrom })
  const fields = (name: string): string[] =>
    text.split('\n').flatMap((line) => (line.startsWith(`${name}: `) ? [line.slice(name.length + 2)] : []))
  return { session, fields }
}

test('history beyond the position of a stream is not sent again as live messages', (t) => {
  const first = resume(`10.8.0 ${epoch}`, 20)
  first.session.message({ epoch, index: 12, publisher, n: 1, past: 'replayed' }, '12')
  t.deepEqual(first.fields('data'), ['12'])

  const lastId = first.fields('id').at(-1)!
  const second = resume(lastId, parseEventId(lastId)!.index)
  second.session.command({ command: 'REPLAYED', filters: ['room/+'] })
  second.session.message({ epoch, index: 12, publisher, n: 1 }, '12')
  second.session.message({ epoch, index: 13, publisher, n: 2 }, '13')
  t.deepEqual(second.fields('data'), ['13'])
})
