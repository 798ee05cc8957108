/** An operator changes what the history keeps or who may read it, or a disk damages it or runs short of space. */
import { Random } from '@jwp/protocol'
import type { ServerInput } from '@jwp/server/core'
import type { FaultContext, FaultScene } from './fault-scene.js'
import { drawTarget, describeTarget, type Target } from './target.js'

type Change = Extract<ServerInput, { type: 'change-retention' }>['change']

export type HistoryFault = { readonly atMs: number; readonly target: Target } & (
  | { readonly kind: 'retention'; readonly change: Change }
  | { readonly kind: 'hide' }
  /**
   * `isScrubbed`: the server checks its files before a reader meets it. `losesFiles`: files are removed or truncated,
   * instead of bits being flipped.
   */
  | {
      readonly kind: 'damage'
      readonly share: number
      readonly isScrubbed: boolean
      readonly losesFiles?: true
    }
  /** A temporary file leaves only this much of the disk free. */
  | { readonly kind: 'dip'; readonly freeBytes: number; readonly forMs: number }
)

/** The topic that the `hide` fault denies to all subscribers. */
export const secretTopic = 'secret'

const filters = ['team/#', 'team/red', 'flood/+']
const limits = [{ ageMs: 2_000 }, { ageMs: 600_000 }, { messages: 5 }, { messages: 10_000 }, { bytes: 8_000 }]

export function drawHistoryFaults(random: Random, { servers, fromMs, toMs }: FaultContext): HistoryFault[] {
  const names = servers.map(({ name }) => name)
  const some = <Fields>(most: number, draw: () => Fields) =>
    Array.from({ length: random.below(most + 1) }, () => ({
      atMs: Math.floor(random.between(fromMs, toMs)),
      target: drawTarget(random, names),
      ...draw(),
    }))
  const drawChange = (): Change => {
    const does = random.pick(['set', 'set', 'set', 'remove', 'purge'] as const)
    const about = { filter: random.pick(filters), by: 'operator' }
    return does === 'set' ? { ...about, does, limits: random.pick(limits) } : { ...about, does }
  }
  return [
    ...some(8, () => ({ kind: 'retention', change: drawChange() }) as const),
    ...some(1, () => ({ kind: 'hide' }) as const),
    ...some(
      random.pick([0, 2]),
      () => ({ kind: 'damage', share: random.pick([0.1, 1]), isScrubbed: random.chance(0.5) }) as const,
    ),
  ]
}

/**
 * Generates a retention policy that keeps only two messages, and a change one second later that removes, relaxes or
 * overrides it.
 */
export function drawLiftedPolicy(random: Random, { servers, fromMs, toMs }: FaultContext): HistoryFault[] {
  const about = { filter: 'team/#', by: 'operator' }
  const longer = { ...about, does: 'set', limits: { messages: 10_000 } } as const
  const changes: Change[] = [
    { ...longer, limits: { messages: 2 } },
    random.pick<Change>([{ ...about, does: 'remove' }, longer, { ...longer, filter: 'team/red' }]),
  ]
  const atMs = Math.floor(random.between(fromMs, toMs - 1_000))
  return changes.map((change, k) => ({
    kind: 'retention',
    atMs: atMs + 1_000 * k,
    target: drawTarget(
      random,
      servers.map(({ name }) => name),
    ),
    change,
  }))
}

export function drawLostFiles(random: Random, { servers, fromMs, toMs }: FaultContext): HistoryFault {
  return {
    kind: 'damage',
    atMs: Math.floor(random.between(fromMs, toMs)),
    target: drawTarget(
      random,
      servers.map(({ name }) => name),
    ),
    share: random.pick([0.3, 1]),
    isScrubbed: false,
    losesFiles: true,
  }
}

/** Free bytes during a dip: just below the minimum of 512 MiB, far below it, and none. */
const dips = [536_860_000, 536_860_000, 100_000_000, 0]

export function drawDips(random: Random, { servers, fromMs, toMs }: FaultContext): HistoryFault[] {
  return Array.from({ length: random.below(3) }, () => ({
    kind: 'dip',
    atMs: Math.floor(random.between(fromMs, toMs)),
    target: drawTarget(
      random,
      servers.map(({ name }) => name),
    ),
    freeBytes: random.pick(dips),
    forMs: random.pick([1_500, 5_000]),
  }))
}

export function strikeHistory(scene: FaultScene, fault: HistoryFault): void {
  const server = scene.find(fault.target)
  if (fault.kind === 'retention')
    server?.receive({ type: 'change-retention', request: 0, change: fault.change })
  else if (fault.kind === 'hide') {
    const change = { who: 'everyone', may: 'subscribe', filter: secretTopic, verdict: 'deny' } as const
    server?.receive({ type: 'change-access', request: 0, change })
  } else if (fault.kind === 'dip') {
    const history = server?.options.disk?.history
    if (history === undefined) return
    history.freeBytes = fault.freeBytes
    scene.queue.after(fault.forMs, () => (history.freeBytes = Infinity))
  } else {
    server?.options.disk?.history[fault.losesFiles ? 'lose' : 'damage'](new Random(fault.atMs), fault.share)
    if (fault.isScrubbed) server?.receive({ type: 'history-damaged', chunks: [] })
  }
}

export function describeHistory(fault: HistoryFault): string {
  const at = describeTarget(fault.target)
  if (fault.kind === 'hide') return `deny reading ${secretTopic} at ${at}`
  if (fault.kind === 'dip') return `leave ${fault.freeBytes} bytes free at ${at} for ${fault.forMs}ms`
  if (fault.kind === 'damage')
    return `${fault.losesFiles ? 'remove or truncate' : 'damage'} ${100 * fault.share}% of the history of ${at}`
  const { change } = fault
  return `retention: ${change.does} ${change.filter} ${'limits' in change ? `${JSON.stringify(change.limits)} ` : ''}at ${at}`
}
