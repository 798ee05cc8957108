/** The lobby of `examples/lobby`: players at several servers who want the same seat. */
import test from 'ava'
import { ExampleProgram } from '../support/example-program.js'
import { RealCluster } from '../support/real-cluster.js'

test('exactly one player gets the last seat, and all players agree on the winner', async (t) => {
  const cluster = new RealCluster(t)
  const a = await cluster.startServer('a')
  const b = await cluster.startServer('b', 'a')
  const enter = (name: string, { port }: { port: number }): ExampleProgram =>
    new ExampleProgram(cluster, 'lobby/lobby.js', name, 'sesame', `localhost:${port}`)
  const ann = enter('ann', a)
  const rivals = [enter('bob', a), enter('carl', b), enter('dora', b)]
  for (const player of [ann, ...rivals]) await player.shows(/^open chess/)
  ann.type('open chess')
  for (const player of [ann, ...rivals]) await player.shows(/^chess: ann \(1 free\)$/)
  for (const rival of rivals) rival.type('join chess')
  const begun = await ann.shows(/^chess: ann, \w+ \(it begins\)$/)
  for (const rival of rivals) t.is(await rival.shows(/it begins/), begun)
  const winner = rivals[['bob', 'carl', 'dora'].findIndex((name) => begun.includes(name))]!
  for (const rival of rivals)
    if (rival !== winner) await rival.shows(/^(there is no free seat any more|nobody waits for chess: .*)$/)

  await cluster.kill('b')
  winner.type('e2 to e4')
  await ann.shows(/^\w+: e2 to e4$/)
  const late = enter('emil', a)
  t.is(await late.shows(/it begins/), begun, 'a late player sees the same tables')
  ann.type('e7 to e5')
  await winner.shows(/^ann: e7 to e5$/)
  for (const player of [ann, late, ...rivals]) t.is(await player.endInput(), 0)
  t.false(
    [late, ...rivals].some((player) => player !== winner && player.lines.some((line) => /e4|e5/.test(line))),
  )
})
