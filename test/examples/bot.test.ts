/** The dice-rolling bot of `examples/bot`. */
import { connect } from '@jwp/client'
import test from 'ava'
import { ExampleProgram } from '../support/example-program.js'
import { RealCluster } from '../support/real-cluster.js'

test('the bot answers in the room of the request, and ignores invalid requests', async (t) => {
  const cluster = new RealCluster(t)
  const place = `localhost:${(await cluster.startServer('a')).port}`
  await new ExampleProgram(cluster, 'bot/bot.js', place).shows(/in any room/)
  const guest = await connect({ servers: [place] })
  const room = guest.subscribe('chat/games')
  for (const text of [{ toString: 1 }, '!roll 0', '!roll 1'])
    await guest.send({ text }, { topic: 'chat/games' })
  const said: unknown[] = []
  for await (const { activity } of room) if (said.push(activity['text']) === 4) break
  t.is(said[3], 'a 1 out of 1 for anonymous')
  await guest.close()
})
