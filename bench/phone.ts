/**
 * A page in Chromium on a slow link behind nginx, on JWP and on Socket.IO at the same time. It uses the reference
 * deployment, and so needs root and the system tests' programs.
 */
import { JwpChat, SocketIoChat, type Chat } from '#support/reference/phone/chats.js'
import { Phone } from '#support/reference/phone/phone.js'
import { slowLink } from '#support/reference/network.js'
import { pause } from './processes.js'
import { spreadOf, type Spread } from './spread.js'

const backlog = 2_000
const largeLength = 500_000
/** Each heartbeat in this time counts as 72 frames an hour. */
const idleMs = 100_000

/** By name and unit. */
type Figures = Map<string, number>

export async function measurePhone(rounds: number): Promise<Spread[]> {
  const runs = { JWP: [] as Figures[], 'Socket.IO': [] as Figures[] }
  for (let round = 0; round < rounds; round++) {
    const [ours, theirs] = await Promise.allSettled([measure(new JwpChat()), measure(new SocketIoChat())])
    for (const [all, result] of [
      [runs.JWP, ours],
      [runs['Socket.IO'], theirs],
    ] as const) {
      if (result.status === 'rejected') throw result.reason
      all.push(result.value)
    }
  }
  return [...runs.JWP[0]!.keys()].flatMap((figure) => {
    const [name, unit] = figure.split(' in ') as [string, string]
    return Object.entries(runs).flatMap(([system, all]) => {
      const values = all.flatMap((figures) => figures.get(figure) ?? [])
      return values.length === 0 ? [] : [spreadOf(`${name}: ${system}`, unit, values)]
    })
  })
}

async function measure(chat: Chat): Promise<Figures> {
  const figures: Figures = new Map()
  let phone: Phone | undefined
  try {
    await chat.start()
    phone = await Phone.open(chat, 'phone')
    await chat.site.network.slowDown(phone.host)
    for (const step of [catchUp, transferLarge, stall, idle, goSilent]) await step(chat, phone, figures)
    return figures
  } finally {
    await phone?.close()
    await chat.site.stop()
  }
}

const transferMs = (bytes: number): number => (1_000 * bytes) / slowLink.bytesPerSecond

async function catchUp(chat: Chat, phone: Phone, figures: Figures): Promise<void> {
  // Socket.IO recovers only a client that has received a message.
  const before = await chat.publish(1)
  await phone.until(`record.got.length === ${before}`)
  await chat.stopProxy()
  const count = await chat.publish(backlog)
  let bytes = phone.receivedBytes()
  await chat.startProxy()
  const { got, dials } = await phone.until(`record.got.length === ${count}`)
  const firstMs = got[before]!.atMs
  const dialMs = dials.findLast((atMs) => atMs < firstMs)!
  figures.set('first of 2,000 missed messages, from the dial in ms', firstMs - dialMs)
  figures.set('all of them in ms', got.at(-1)!.atMs - dialMs)
  figures.set('their transfer time in ms', transferMs(phone.receivedBytes() - bytes))
  if (!(chat instanceof JwpChat)) return
  const startMs = performance.now()
  bytes = phone.receivedBytes()
  await phone.tab.evaluate("connection.history('dev/lamp/down', { limit: 1000 }).then(() => {})")
  figures.set('1,000 messages from the history in ms', performance.now() - startMs)
  figures.set('transfer time of that page in ms', transferMs(phone.receivedBytes() - bytes))
}

async function transferLarge(chat: Chat, phone: Phone, figures: Figures): Promise<void> {
  // After a dial, Socket.IO polls at first.
  if (chat instanceof SocketIoChat) await phone.until("socket.io.engine.transport.name === 'websocket'")
  const { dials } = await phone.record()
  const startMs = await phone.nowMs()
  const { got } = await phone.until(`record.got.length === ${await chat.publish(1, largeLength)}`)
  figures.set('500 kB down in ms', got.at(-1)!.atMs - startMs)
  figures.set('500 kB up in ms', await phone.upload(largeLength))
  figures.set('redials meanwhile in times', (await phone.record()).dials.length - dials.length)
}

async function stall(chat: Chat, phone: Phone, figures: Figures): Promise<void> {
  const { dials } = await phone.record()
  for (let k = 0; k < 5; k++) {
    const [count] = await Promise.all([chat.publish(1), chat.site.network.stall(phone.host, 4_000)])
    await phone.until(`record.got.length === ${count}`)
    await pause(2_000)
  }
  figures.set('redials after five stalls of 4 s in times', (await phone.record()).dials.length - dials.length)
}

async function idle(_: Chat, phone: Phone, figures: Figures): Promise<void> {
  await pause(5_000)
  const before = await phone.dataSegments()
  await pause(idleMs)
  figures.set('idle traffic in frames/h', (((await phone.dataSegments()) - before) * 3_600_000) / idleMs)
}

async function goSilent(chat: Chat, phone: Phone, figures: Figures): Promise<void> {
  await phone.hide()
  // The worst case: the connection goes silent just after it has carried something.
  const { dials } = await phone.until(`record.got.length === ${await chat.publish(1)}`)
  await chat.site.network.silenceConnections(phone.host)
  const silentMs = await phone.nowMs()
  const record = await phone.until(`record.dials.length > ${dials.length}`)
  figures.set('a hidden tab redials a silent connection in ms', record.dials[dials.length]! - silentMs)
}
