// A bot that rolls dice in every room of the chat:  node bot.js localhost:3781
import { randomInt } from 'node:crypto'
import { connect, MessageRefused } from '@jwp/client'

const servers = process.argv.slice(2)
const connection = await connect({
  servers: servers.length > 0 ? servers : ['localhost:3781'],
  broadcasts: false,
})

const rooms = connection.subscribe('chat/+')
await rooms.ready
console.log('say "!roll" or "!roll 20" in any room')

for await (const { user, topic, activity } of rooms) {
  // Payloads are untrusted, so check the type. The bot also receives its own replies, which do not match.
  const asked = typeof activity.text === 'string' && /^!roll(?: ([1-9]\d{0,5}))?$/.exec(activity.text)
  if (!asked) continue
  const sides = Number(asked[1] ?? 6)
  try {
    await connection.send({ text: `a ${1 + randomInt(sides)} out of ${sides} for ${user}` }, { topic })
  } catch (error) {
    // Keep serving the other rooms if publishing to this one is refused.
    if (!(error instanceof MessageRefused)) throw error
    console.log(error.message)
  }
}
