/**
 * A reconnect storm in a cluster that has far too little CPU time. Each process gets a twentieth of a core, beside a busy
 * loop. Devices connect over TLS, and the root is killed. The cluster may be slow, but must drop no further device.
 */
import type { Subprocess } from '@jwp/cli/dist/shared/cluster/subprocess.js'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createSecureContext } from 'node:tls'
import { TestAuthority } from '#certificates'
import { BenchCluster, pause, until } from '../processes.js'
import { spreadOf, type Spread } from '../spread.js'
import { Device } from './devices.js'

const deviceCount = 1_800
const publishEveryMs = 10_000
const limitMs = 300_000
/** How long the fleet is watched once it is back. */
const afterwardsMs = 20_000
const letters = ['a', 'b', 'c']

const onFirstCore = ['taskset', '--cpu-list', '0']
/** Linux gives this niceness a weight of 56, and the busy loop one of 1,024. */
const starved = [...onFirstCore, 'nice', '-n', '13']
/** It ends by itself, should this process be killed. */
const busyLoop = `for (const end = Date.now() + ${4 * limitMs}; Date.now() < end; );`

class StarvedCluster extends BenchCluster {
  protected override spawn(letter: string, command: readonly string[], env: NodeJS.ProcessEnv): Subprocess {
    const isLoop = command.includes(busyLoop)
    return super.spawn(isLoop ? 'clock' : letter, [...(isLoop ? onFirstCore : starved), ...command], env)
  }
}

interface Round {
  readonly formedMs: number
  readonly connectedMs: number
  readonly backMs: number
  readonly dropped: number
}

export async function measureOverload(rounds: number, isProduction: boolean): Promise<Spread[]> {
  const all: Round[] = []
  for (let round = 0; round < rounds; round++) all.push(await measure(isProduction))
  const figure = (name: string, unit: string, key: keyof Round): Spread =>
    spreadOf(
      `${isProduction ? '--strict' : 'default'}: ${name}`,
      unit,
      all.map((each) => each[key]),
    )
  return [
    figure('the cluster has formed', 'ms', 'formedMs'),
    figure('all devices are connected', 'ms', 'connectedMs'),
    figure('all are back after the kill', 'ms', 'backMs'),
    figure('dropped by a running server', 'devices', 'dropped'),
  ]
}

async function measure(isProduction: boolean): Promise<Round> {
  const cluster = new StarvedCluster(limitMs)
  const authority = new TestAuthority()
  cluster.authority = authority
  cluster.secret = 'bench'
  let ports: number[] = []
  for (const letter of letters) ports.push(await cluster.portFor(letter))
  const context = createSecureContext({ ca: readFileSync(authority.ca) })
  const portOf = (device: number): number => ports[device % ports.length]!
  const devices = Array.from({ length: deviceCount }, (_, k) => new Device(k, () => portOf(k), context))
  const areConnected = (some: Device[]) => (): boolean => some.every(({ isConnected }) => isConnected)
  let step = 0
  const steps = publishEveryMs / 100
  const traffic = setInterval(() => {
    for (let k = step++ % steps; k < devices.length; k += steps) devices[k]!.publish()
  }, 100)
  try {
    cluster.startCommand('busy loop', 0, [process.execPath, '--eval', busyLoop])
    const startedMs = performance.now()
    await cluster.startClock()
    for (const letter of letters) {
      const flags = isProduction ? ['--strict', '--data', join(cluster.folder, letter)] : []
      await cluster.launchServer(letter, letter === 'a' ? undefined : 'a', flags)
    }
    for (const port of ports) await cluster.untilHealthy(port)
    const formedMs = performance.now() - startedMs

    for (const [k, device] of devices.entries()) device.connect(portOf(k))
    await until(areConnected(devices), 'the devices connect', limitMs)
    const connectedMs = performance.now() - startedMs - formedMs

    const root = await cluster.untilOneTree(...letters)
    const rootPort = cluster.server(root).port
    const droppedBefore = devices.flatMap(({ droppedAt }) => droppedAt.splice(0)).length
    ports = ports.filter((port) => port !== rootPort)
    await cluster.kill(root)
    const killedMs = performance.now()
    await until(() => !areConnected(devices)(), 'the devices notice the kill')
    await until(areConnected(devices), 'the devices are back', limitMs)
    const backMs = performance.now() - killedMs
    await pause(afterwardsMs)
    const dropped = devices.flatMap(({ droppedAt }) => droppedAt).filter((port) => port !== rootPort).length
    return { formedMs, connectedMs, backMs, dropped: droppedBefore + dropped }
  } catch (error) {
    process.stderr.write(
      cluster
        .logs()
        .split('\n')
        .filter((line) => !/logged in|disconnect/.test(line))
        .join('\n'),
    )
    throw error
  } finally {
    clearInterval(traffic)
    for (const device of devices) device.end()
    await cluster.end()
    authority.end()
  }
}
