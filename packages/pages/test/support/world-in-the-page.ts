/** Runs the playground's built worker bundle in Node, and returns its snapshot at a given time. */
import { readFileSync } from 'node:fs'
import { compileFunction } from 'node:vm'
import type { Scene } from '@jwp/simulator/play'
import type { FromWorld, ToWorld } from '#dist/play/worker/messages.js'

interface Asked {
  readonly atMs: number
  /** The server to report details of. */
  readonly closer?: string
  /** Name of the safety rule to disable. */
  readonly without?: string | undefined
  /** Messages to send to the worker before it has reached `atMs`. */
  readonly atOnce?: readonly ToWorld[]
}

export async function seenInThePage(
  scene: Scene,
  { atMs, closer, without, atOnce = [] }: Asked,
): Promise<FromWorld> {
  const file = without === undefined ? 'world.js' : `without/${without}.js`
  const code = readFileSync(new URL(`../../../dist/site/play/${file}`, import.meta.url), 'utf8')
  const page: { onmessage?: (event: { readonly data: ToWorld }) => void } = {}
  const timers = new Set<NodeJS.Timeout>()
  const later = (then: () => void, delayMs: number): void => void timers.add(setTimeout(then, delayMs))
  const seen = await new Promise<FromWorld>((resolve) => {
    const postMessage = (message: FromWorld): void => {
      if (!message.isCatchingUp && message.picture.atMs >= atMs) resolve(structuredClone(message))
    }
    const work = compileFunction(code, ['self', 'setTimeout']) as (
      self: object,
      setTimeout: typeof later,
    ) => void
    work(Object.assign(page, { postMessage }), later)
    page.onmessage?.({ data: { say: 'pace', pace: 0 } })
    page.onmessage?.({ data: { say: 'look', name: closer } })
    page.onmessage?.({ data: { say: 'open', opening: 1, scene, atMs } })
    for (const data of atOnce) page.onmessage?.({ data })
  })
  for (const timer of timers) clearTimeout(timer)
  return seen
}
