// Notes that reach all of a user's devices, even offline ones:  SECRET=horse node notes.js ann phone
import { createInterface } from 'node:readline'
import { connect, inboxOf, register, RegisterFailed } from '@jwp/client'

const [username = 'ann', device = 'phone', ...given] = process.argv.slice(2)
const servers = given.length > 0 ? given : ['localhost:3781']
const account = { servers, username, secret: process.env.SECRET ?? 'for this machine only' }

// The first device creates the account. On later devices registration fails, and the login checks the password.
await register(account).catch((error) => {
  if (!(error instanceof RegisterFailed)) throw error
})
const connection = await connect({ ...account, device, broadcasts: false })

// Only its owner can read an inbox. With `durable`, the cluster keeps messages while this device is offline.
const topic = inboxOf(username)
const notes = connection.subscribe(topic, { durable: true })
await notes.ready
console.log(`this is the ${device} of ${username}: type a note`)

function show({ user, activity }) {
  // Other users can publish to this inbox too, so check the sender.
  if (user === username) console.log(`${activity.device}: ${activity.text}`)
}

async function write() {
  for await (const text of createInterface({ input: process.stdin }))
    await connection.send({ device, text }, { topic })
  await connection.close()
}

await Promise.all([notes.forEach(show), write()])
