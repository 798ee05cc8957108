/** The compiler checks this file: each `@ts-expect-error` fails the build if its line is accepted. */
import test from 'ava'
import { payloadOf, type Broadcast, type Connection } from '@jwp/client'
import { addressOf, join, start } from '../support/real-tree.js'

interface Move {
  readonly square: string
  readonly piece?: { readonly kind: string }
}
interface Verdict {
  readonly isLegal: boolean
}

export async function rejectedByTheCompiler(connection: Connection): Promise<unknown[]> {
  // @ts-expect-error a payload is an object
  await connection.send(['e4'])
  // @ts-expect-error likewise
  await connection.send('e4')
  // @ts-expect-error likewise
  await connection.send(() => ({}))
  // @ts-expect-error it is not a Move
  await connection.send<Move>({ square: 4 })
  // @ts-expect-error it is not a Move
  await connection.presence<Move>('game').set({})
  const { messages } = await connection.history('game')
  const { activity } = await connection.request<Verdict>('referee', {})
  // @ts-expect-error without a type, fields are unknown
  const square: string = messages[0]!.activity['square']
  // @ts-expect-error a Verdict has no such field
  return [square, activity.square as unknown]
}

test('message payloads have the TypeScript types that the caller specifies', async (t) => {
  const server = await start()
  t.teardown(() => server.kill())
  const connection = await join(t, { servers: addressOf(server) })
  const move: Move = { square: 'e4' }
  const squares: string[] = []
  const moves = connection.subscribe<Move>('game')
  await connection.consume<Move>('referee', { group: 'log' }, ({ activity }) => squares.push(activity.square))
  await connection.respond<Move>('referee', { group: 'referees' }, ({ activity }): Verdict => ({
    isLegal: activity.square === 'e4',
  }))
  await connection.send(move, { topic: 'game' })
  let received: Broadcast<Move> | undefined
  for await (received of moves) break
  t.is(received!.activity.square satisfies string, 'e4')
  t.is(new TextDecoder().decode(payloadOf(received!)), '{"square":"e4"}')
  t.is((await connection.history<Move>('game')).messages[0]!.activity.square satisfies string, 'e4')
  t.true((await connection.request<Verdict>('referee', move)).activity.isLegal satisfies boolean)
})
