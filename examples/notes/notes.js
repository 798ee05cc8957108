// Notes that reach all devices of a user, also those that are off:  SECRET=horse node notes.js ann phone
import { createInterface } from 'node:readline'
import { connect, inboxOf, register, RegisterFailed } from '@jwp/client'

const [username = 'ann', device = 'phone', ...given] = process.argv.slice(2)
const servers = given.length > 0 ? given : ['localhost:3781']
const account = { servers, username, secret: process.env.SECRET ?? 'for this machine only' }

// The first device makes the account. For the others the name is taken, and the login shows whether it is theirs.
await register(account).catch((error) => {
  if (!(error instanceof RegisterFailed)) throw error
})
const connection = await connect({ ...account, device, broadcasts: false })

// Only its owner reads an inbox. With `durable`, the network keeps for this device what comes while it is off.
const topic = inboxOf(username)
const notes = connection.subscribe(topic, { durable: true })
await notes.ready
console.log(`this is the ${device} of ${username}: type a note`)

function show({ user, activity }) {
  // Others may write to an inbox, too.
  if (user === username) console.log(`${activity.device}: ${activity.text}`)
}

async function write() {
  for await (const text of createInterface({ input: process.stdin }))
    await connection.send({ device, text }, { topic })
  await connection.close()
}

await Promise.all([notes.forEach(show), write()])
