/** The worker's loop: runs a world in short slices, and sends a picture after each. */
import type { WatchedWorld } from '@jwp/simulator/play'
import type { FromWorld, ToWorld } from './messages.js'
import { Pacer } from './pacer.js'

/** One frame of a screen. */
const sliceMs = 16
/** Of a slice the world gets so much; a browser leaves a timer 4 ms at least. */
const workMs = 12
/** Faster than real time nobody follows single messages: there are fewer pictures, and more of the world. */
const longWorkMs = 36
/** The world goes on by so much before somebody looks at the watch. */
const strideMs = 4
/** A step ends here if nothing happens. */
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

/** @param make a world for what the page has asked for */
export function serveWorlds(make: WorldMaker): void {
  makeWorld = make
  page.onmessage = ({ data }) => {
    hear(data)
  }
  slice()
}

function hear(data: ToWorld): void {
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
      // While it catches up, how far it has come depends on the machine: the act belongs to the moment asked for.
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
