/** A load process of `large-fleet`. Its devices publish to each other; each message from the parent starts the next stage. */
import { once } from 'node:events'
import { quantile } from '../../spread.js'
import { Traffic } from './traffic.js'
import { sum } from './warm-up.js'
import type { CellOptions, Figures } from './workload.js'

export interface PartOptions extends CellOptions {
  readonly ports: readonly number[]
  readonly first: number
  readonly rate: number
}

const options = JSON.parse(process.argv[2]!) as PartOptions
const traffic = new Traffic(options.ports, options, options.first)
const delaysUs: number[] = []

/** Sends the finished stage's figures to the parent process, and waits for its signal to continue. */
async function report(figures: Figures = {}): Promise<void> {
  process.send!(figures)
  await once(process, 'message')
}

await traffic.connect()
await report()
const stop = traffic.pace(options.rate)
// The warm-up stage, in which delays are not recorded.
await report()
traffic.onDelivery = (delayUs) => delaysUs.push(delayUs)
await report()
traffic.onDelivery = () => {}
delaysUs.sort((a, b) => a - b)
const killedMs = performance.now()
await report({ p99Ms: quantile(delaysUs, 0.99) / 1_000, worstMs: delaysUs.at(-1)! / 1_000 })
stop()
const { devices } = traffic
const verdict = await traffic.verdict()
await report({
  ...verdict,
  lost: verdict['lost']! + sum(devices.map(({ lostSessions }) => lostSessions)),
  backMs: devices.reduce((last, { connectedMs }) => Math.max(last, connectedMs), 0) - killedMs,
  disconnections: sum(devices.map(({ disconnections }) => disconnections)),
  offline: devices.filter(({ isConnected }) => !isConnected).length,
})
