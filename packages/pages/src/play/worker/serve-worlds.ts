/** The worker's loop: runs the simulation in short time slices, and posts a snapshot after each. */
import type { WatchedWorld } from '@jwp/simulator/play'
import type { FromWorld, ToWorld } from './messages.js'
import { Pacer } from './pacer.js'

/** A slice lasts one display frame. */
const sliceMs = 16
/** Simulation budget per slice. Browsers delay a timer by at least 4 ms. */
const workMs = 12
/** A larger budget above real-time speed, where throughput matters more than frequent snapshots. */
const longWorkMs = 36
/** Simulated time to advance between checks of the budget. */
const strideMs = 4
/** A single step ends after this much simulated time, even without an event. */
const longestStepMs = 200

const page = self as unknown as {
  onmessage: (event: { readonly data: ToWorld }) => void
  postMessage(message: FromWorld): void
}

export type WorldMaker = (message: Extract<ToWorld, { say: 'open' }>) => WatchedWorld

let makeWorld: WorldMaker
let world: WatchedWorld | undefined
let opening = 0
let catchUpToMs = 0
let looksAt: string | undefined
let lastSliceMs = performance.now()
const pacer = new Pacer()

/** @param make creates the simulation for an `open` request */
export function serveWorlds(make: WorldMaker): void {
  makeWorld = make
  page.onmessage = ({ data }) => {
    handle(data)
  }
  slice()
}

function handle(data: ToWorld): void {
  switch (data.say) {
    case 'open':
      opening = data.opening
      world = makeWorld(data)
      catchUpToMs = data.atMs
      break
    case 'pace':
      pacer.pace = data.pace
      lastSliceMs = performance.now()
      break
    case 'step':
      step()
      break
    case 'act':
      // During a fast-forward, schedule the action for its end, so that the result does not depend on the machine's
      // speed.
      world?.plan({ atMs: Math.max(world.atMs, catchUpToMs), does: data.does, to: data.to })
      break
    case 'look':
      looksAt = data.name
      break
  }
  show()
}

function step(): void {
  if (world === undefined) return
  const endMs = world.atMs + longestStepMs
  do world.advanceTo(world.atMs + 1)
  while (!world.hasNews && world.atMs < endMs)
}

function slice(): void {
  const nowMs = performance.now()
  const passedMs = Math.min(nowMs - lastSliceMs, 4 * sliceMs)
  lastSliceMs = nowMs
  if (world !== undefined) {
    const isBehind = world.atMs < catchUpToMs
    const goalMs = isBehind ? catchUpToMs : world.atMs + pacer.due(passedMs)
    const before = world.atMs
    const mostMs = isBehind || pacer.pace > 1 ? longWorkMs : workMs
    while (world.atMs < goalMs && performance.now() - nowMs < mostMs)
      world.advanceTo(Math.min(goalMs, world.atMs + strideMs))
    if (world.atMs !== before) show()
  }
  setTimeout(slice, Math.max(0, sliceMs - (performance.now() - nowMs)))
}

function show(): void {
  if (world === undefined) return
  page.postMessage({
    opening,
    picture: world.takePicture(),
    acts: world.acts,
    closer: looksAt === undefined ? undefined : world.lookCloser(looksAt),
    isCatchingUp: world.atMs < catchUpToMs,
  })
}
