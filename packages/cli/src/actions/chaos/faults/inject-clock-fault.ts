/** Injects a fault into a clock, or into the etcd behind replicated clocks. */
import { setTimeout as sleep } from 'node:timers/promises'
import { isolate } from '../fleet/partitions.js'
import type { ClockFault } from '../schedule/fault.js'
import { etcdName, type Fleet } from '../fleet/fleet.js'

/** The operations common to a clock process and an etcd process. */
interface Victim {
  readonly isRunning: boolean
  kill(): Promise<void>
  startAgain(): Promise<void>
  pause(): void
  resume(): void
}

export async function injectClockFault({ how, whom, forMs }: ClockFault, fleet: Fleet): Promise<void> {
  const name = await nameOf(whom, fleet)
  const victim = name === etcdName ? etcdOf(fleet) : clockOf(fleet, name)
  // Another fault in this round may already have killed the process.
  if (!victim.isRunning) return
  if (how === 'cut') {
    const end = fleet.cut(isolate(name, 'both'))
    await sleep(forMs)
    return end()
  }
  if (how === 'pause') {
    victim.pause()
    await sleep(forMs)
    return victim.resume()
  }
  await victim.kill()
  await sleep(forMs)
  return victim.startAgain()
}

async function nameOf(whom: ClockFault['whom'], fleet: Fleet): Promise<string> {
  const [first = ''] = fleet.clockNames
  if (whom === 'etcd') return etcdName
  if (whom === 'leader') return (await fleet.leadingClock()) ?? first
  return fleet.clockNames[whom ?? 0] ?? first
}

function clockOf(fleet: Fleet, name: string): Victim {
  const clock = fleet.process(name)
  return {
    isRunning: clock.isRunning,
    kill: () => clock.kill(),
    startAgain: () => fleet.startClock(name),
    pause: () => {
      clock.pause()
    },
    resume: () => {
      clock.resume()
    },
  }
}

function etcdOf({ etcd }: Fleet): Victim {
  if (etcd === undefined) throw new Error('this fleet has one clock and no etcd')
  return {
    isRunning: etcd.isRunning,
    kill: () => etcd.kill(),
    startAgain: () => etcd.start(),
    pause: () => {
      etcd.pause()
    },
    resume: () => {
      etcd.resume()
    },
  }
}
