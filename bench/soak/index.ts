/**
 * `npm run bench -- soak`: runs a real cluster for a long time while users, sessions, topics and servers come and go.
 * It records the servers' resource use, where continued growth suggests a leak, and accounts for every message. See
 * docs/internals/testing.md for results.
 */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { Random } from '@jwp/protocol'
import { pause, until } from '../processes.js'
import { Crowd } from './crowd.js'
import { drawSoak } from './draw-soak.js'
import { Ledger } from './ledger.js'
import { headLine, lineOf, measure, samplesIn, type Sample } from './measure.js'
import { churnRetainedTopics, witness, write } from './residents.js'
import { SoakCluster } from './soak-cluster.js'
import { Tally } from './tally.js'
import { Traveller } from './travellers.js'
import { Visitors } from './visitors.js'

export const soakUsage = `npm run bench -- soak --minutes 60 --out FILE.csv [--churn N]   a network for an hour; FILE.svg shows it
npm run bench -- soak --draw FILE.csv                           draw it again
`

const sampleEveryMs = 30_000
/** Every nth sample forces a full garbage collection, to separate the live heap from uncollected garbage. */
const thoroughEvery = 10
const killEveryMs = 60_000
/** Fraction of the run in which new users register. Memory growth after that cannot be due to accounts. */
const newNamesShare = 2 / 3

export async function runSoak(argv: readonly string[]): Promise<number> {
  const { values } = parseArgs({
    args: [...argv],
    options: {
      minutes: { type: 'string', default: '60' },
      churn: { type: 'string', default: '1' },
      out: { type: 'string' },
      draw: { type: 'string' },
    },
  })
  if (values.draw !== undefined) {
    draw(values.draw, samplesIn(readFileSync(values.draw, 'utf8')))
    return 0
  }
  const [minutes, churn] = [Number(values.minutes), Number(values.churn)]
  if (values.out === undefined || !(minutes > 0) || !(churn > 0)) {
    process.stderr.write(soakUsage)
    return 2
  }
  return soak(minutes, churn, values.out)
}

async function soak(minutes: number, churn: number, file: string): Promise<number> {
  const cluster = new SoakCluster()
  const tally = new Tally()
  const witnesses = ['witness1', 'witness2']
  const ledger = new Ledger(witnesses)
  const samples: Sample[] = []
  writeFileSync(file, `${headLine}\n`)
  try {
    await cluster.start()
    const ports = cluster.servers.map(({ port }) => port)
    const crowd = new Crowd({ ports, ledger, tally, random: new Random(1) })
    const listening = await Promise.all(witnesses.map((name) => witness(crowd, name)))
    const visitors = new Visitors(crowd)
    for (const topic of [undefined, undefined, 'rooms/1', 'rooms/2', 'rooms/3'])
      crowd.track('a writer', write(crowd, 50, topic))
    crowd.track('the librarian', churnRetainedTopics(crowd, 2 * churn))
    for (let k = 0; k < 6; k++) crowd.track('a traveller', Traveller.travel(crowd))
    crowd.track('visitors', visitors.come(1.5 * churn))

    const beginMs = performance.now()
    const endMs = beginMs + minutes * 60_000
    const kill = async (): Promise<void> => {
      for (let atMs = beginMs + killEveryMs; atMs < endMs; atMs += killEveryMs) {
        await pause(atMs - performance.now())
        await cluster.killOne()
        tally.add('servers killed')
      }
    }
    crowd.track('killing', kill())
    for (let k = 0; beginMs + k * sampleEveryMs <= endMs; k++) {
      await pause(beginMs + k * sampleEveryMs - performance.now())
      const minute = (performance.now() - beginMs) / 60_000
      const isThorough = k % thoroughEvery === 0
      const taken = await Promise.all(
        cluster.servers.map((server) => measure(cluster, server, minute, isThorough && server.stays)),
      )
      const known = taken.filter((sample) => sample !== undefined)
      samples.push(...known)
      appendFileSync(file, known.map((sample) => `${lineOf(sample)}\n`).join(''))
      ledger.settle(performance.now())
      visitors.takesNewNames = performance.now() < beginMs + minutes * 60_000 * newNamesShare
    }
    await crowd.end()
    await until(() => ledger.missing === 0, 'all messages have come', 60_000).catch(() => undefined)
    await Promise.all(listening.map((connection) => connection.close()))
  } finally {
    await cluster.end()
  }
  draw(file, samples)
  const lost = ledger.lost + ledger.missing
  tally.add('messages received by witnesses', ledger.received)
  tally.add('messages that a witness has lost', lost)
  tally.add('messages that a witness got twice', ledger.repeated)
  process.stdout.write(`${tally.lines().join('\n')}\n`)
  return lost + ledger.repeated === 0 && tally.count('LOST LETTERS') === 0 ? 0 : 1
}

function draw(file: string, samples: readonly Sample[]): void {
  writeFileSync(`${file.replace(/\.csv$/, '')}.svg`, drawSoak(samples))
}
