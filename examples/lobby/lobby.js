// A game lobby with matchmaking and a chat per table:  node lobby.js ann SECRET localhost:3781
import { createInterface } from 'node:readline'
import { connect, register, RegisterFailed } from '@jwp/client'
import { isFull, sitDown, tableLifeMs } from './tables.js'

const [username, secret, ...others] = process.argv.slice(2)
const servers = others.length > 0 ? others : ['localhost:3781']
await register({ servers, username, secret }).catch((error) => {
  // The user may exist from an earlier run. The login below checks the password.
  if (!(error instanceof RegisterFailed)) throw error
})
const connection = await connect({ servers, username, secret, broadcasts: false })
const tables = new Map()
let talk

async function watchLobby() {
  const from = { time: Date.now() - 2 * tableLifeMs }
  for await (const message of connection.subscribe('lobby', { from })) {
    const table = sitDown(tables, message)
    if (table !== undefined) show(table)
    else if (message.own) console.log('there is no free seat any more')
  }
}

function show(table) {
  const { id, game, seats, players } = table
  const free = isFull(table) ? 'it begins' : `${seats - players.length} free`
  console.log(`${game}: ${players.join(', ')} (${free})`)
  if (isFull(table) && players.includes(username)) void listenAt(`table/${id}`)
}

async function listenAt(topic) {
  talk?.unsubscribe()
  // Replay recent messages, because other players may have started chatting already.
  talk = connection.subscribe(topic, { from: { last: 100 } })
  for await (const { user, activity } of talk) console.log(`${user}: ${activity.text}`)
}

function join(game) {
  const isOpen = (table) => table.game === game && !isFull(table) && !table.players.includes(username)
  const table = [...tables.values()].find(isOpen)
  if (table === undefined) console.log(`nobody waits for ${game}: open ${game} 2`)
  else return connection.send({ join: table.id }, { topic: 'lobby' })
}

void watchLobby()
console.log('open chess 2, join chess, or what you want to say at your table')
for await (const line of createInterface({ input: process.stdin })) {
  const [, command, game, seats] = /^(open|join) (\S+) ?(\d*)$/.exec(line.trim()) ?? []
  if (command === 'open') await connection.send({ open: game, seats: Number(seats || 2) }, { topic: 'lobby' })
  else if (command === 'join') await join(game)
  else if (talk === undefined) console.log('you sit at no table yet')
  else await connection.send({ text: line }, { topic: talk.filters[0] })
}
await connection.close()
