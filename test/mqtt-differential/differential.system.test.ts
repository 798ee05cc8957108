/**
 * Random packet sequences against Mosquitto and JWP: odd seeds against one server, even ones against three.
 * `MQTT_SEQUENCES=COUNT` or `COUNT@FIRST_SEED` replaces the fixed sample.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually, freePort } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { RealCluster } from '../support/real-cluster.js'
import { compare, type Outcome } from './comparison.js'
import { sequenceOf } from './generator.js'
import { rules, type RuleName } from './rules.js'
import { shrink } from './shrinker.js'
import type { Step } from './steps.js'
import { Target } from './target.js'

const [count = 100, first = 1] = process.env['MQTT_SEQUENCES']?.split('@').map(Number) ?? []
/** More concurrent sequences make more entries share one server turn. */
const playedAtOnce = 100
const batchSize = 500
const replayedAtOnce = 8
const maxReplays = 3
const maxReported = 6
const shrinkForMs = 30_000

async function startMosquitto(cluster: RealCluster): Promise<number[]> {
  const port = await freePort()
  const file = join(cluster.folder, 'mosquitto.conf')
  // Mosquitto allows 20 messages in flight by default. The model has no such limit.
  const settings = ['allow_anonymous true', 'max_inflight_messages 1024', 'set_tcp_nodelay true']
  writeFileSync(file, [`listener ${port} 127.0.0.1`, ...settings, 'log_type information', ''].join('\n'))
  const broker = cluster.startCommand('mosquitto', port, ['mosquitto', '-c', file], {
    PATH: `${process.env['PATH']}:/usr/sbin`,
  })
  await eventually('Mosquitto listens', () => broker.printed().includes(' running'))
  return [port]
}

async function startTargets(t: ExecutionContext): Promise<Target[]> {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  // A busy machine must not cause a failover.
  const start = (letter: string, parent?: string) => cluster.startServer(letter, parent)
  const [lone, root] = await Promise.all([start('z'), start('a')])
  const children = await Promise.all(['b', 'c'].map((letter) => start(letter, 'a')))
  const targets = [
    new Target('Mosquitto', 'mosquitto', await startMosquitto(cluster)),
    new Target('one server', 'jwp', [lone.port]),
    new Target('three servers', 'jwp', [root.port, ...children.map(({ port }) => port)]),
  ]
  t.teardown(() => targets.forEach((target) => target.close()))
  await Promise.all(targets.map((target) => target.ready()))
  return targets
}

interface Failure extends Outcome {
  readonly target: Target
  readonly seed: number
}

async function reportOf({ target, seed, difference, comparedSteps }: Failure): Promise<string> {
  const differences = new Map<readonly Step[], string | undefined>()
  const fails = async (steps: readonly Step[]): Promise<boolean> =>
    differences.set(steps, (await compare(target, steps)).difference).get(steps) !== undefined
  const steps = await shrink(
    sequenceOf(seed).slice(0, comparedSteps + 1),
    fails,
    performance.now() + shrinkForMs,
  )
  const listed = steps.map(({ client, actions }, k) => `${k}. client ${client}: ${JSON.stringify(actions)}`)
  return [`${target.name}, seed ${seed}:`, ...listed, differences.get(steps) ?? difference]
    .join('\n')
    .replaceAll('"', '')
}

/** Calls `use` for each item, with at most `atOnce` concurrent calls. */
async function forEach<Item>(
  items: Item[],
  atOnce: number,
  use: (item: Item) => Promise<void>,
): Promise<void> {
  const work = async (): Promise<void> => {
    for (let item = items.shift(); item !== undefined; item = items.shift()) await use(item)
  }
  await Promise.all(Array.from({ length: atOnce }, work))
}

test(`${count} MQTT packet sequences from seed ${first} give the same results on JWP and Mosquitto, apart from known differences`, async (t) => {
  t.timeout(900_000 + 2_000 * count)
  const targets = await startTargets(t)
  const failures: Failure[] = []
  const uses = new Map<RuleName, number>()
  const compared = new Map<string, number>()
  const slow: Failure[] = []
  let replayed = 0
  const play = async (seed: number): Promise<void> => {
    const pair = [targets[0]!, targets[2 - (seed % 2)]!]
    const outcomes = await Promise.all(pair.map((target) => compare(target, sequenceOf(seed))))
    for (const [k, target] of pair.entries()) {
      const outcome = outcomes[k]!
      if (outcome.difference !== undefined)
        (outcome.wasSlow ? slow : failures).push({ ...outcome, target, seed })
      compared.set(target.name, (compared.get(target.name) ?? 0) + outcome.comparedSteps)
    }
    for (const rule of new Set(outcomes.flatMap((each) => [...each.rules])))
      uses.set(rule, (uses.get(rule) ?? 0) + 1)
  }
  const replay = async ({ target, seed, ...before }: Failure): Promise<void> => {
    let again: Outcome = before
    for (let k = 0; k < maxReplays && again.wasSlow && again.difference !== undefined; k++)
      again = await compare(target, sequenceOf(seed))
    replayed++
    if (again.difference !== undefined) failures.push({ ...again, target, seed })
    else
      t.log(
        `${target.name}, seed ${seed} was slow, and passed when played again. At first, ${before.difference}`,
      )
  }
  for (let done = 0; done < count && failures.length === 0;) {
    const seeds = Array.from({ length: Math.min(batchSize, count - done) }, () => first + done++)
    await forEach(seeds, playedAtOnce, play)
    await forEach(slow, replayedAtOnce, replay)
    if (count > batchSize)
      process.stderr.write(`${done} played, ${replayed} again, ${failures.length} failed\n`)
  }
  for (const [rule, times] of uses) t.log(`${times} × ${rules[rule].of}, ${rules[rule].is}: ${rule}`)
  t.log(`steps compared: ${[...compared].map(([name, steps]) => `${name} ${steps}`).join(', ')}`)
  for (const report of await Promise.all(failures.slice(0, maxReported).map(reportOf))) t.log(report)
  t.deepEqual(
    failures.map(({ target, seed }) => `${target.name}, seed ${seed}`),
    [],
  )
})
