/**
 * The playground's seven-step tour. Each step has its own simulation and tasks. Progress is derived from the recorded
 * actions, so the tour's button and a click on the diagram count alike.
 */
import type { Act, Deed, Picture } from '@jwp/simulator/play'
import { ruleNamed } from './missing-rules.js'
import { defaultScene, inMode, type Scenario } from './scenario.js'
import { isBroken, isWhole } from './descriptions.js'

export interface Task {
  readonly label: string
  readonly does: Deed
  readonly to: readonly string[]
  /** The text shown before this task. The first task uses the step's text instead. */
  readonly before?: string
  /** The text shown while the task takes effect. */
  readonly meanwhile: string
  readonly isDone: (picture: Picture) => boolean
}

export interface TourStep {
  readonly title: string
  readonly text: string
  readonly tasks: readonly Task[]
  /** The explanation shown once the step is complete. */
  readonly seen: string
  readonly pace: number
  readonly messagesPerSecond: number
  readonly without?: string
  /**
   * The simulated time at which to pause until the user acts. A step that demonstrates a violation needs this: at an
   * arbitrary time, one root kill in seven causes none, and the step would never complete.
   */
  readonly atMs?: number
}

const isDelivered = ({ published, delivered, clients }: Picture): boolean =>
  published > 0 && delivered === published * clients.length

const isAll = (state: string, { servers }: Picture): boolean =>
  servers.every((server) => server.state === state)

/** Whether a server without a parent has fallen a second's worth of the step's messages behind the root. */
function isOneSideWaiting({ servers }: Picture): boolean {
  const root = servers.find(({ state }) => state === 'root')
  return servers.some(({ state, applied }) => state === 'orphan' && applied + 10 <= (root?.applied ?? 0))
}

export const tour: readonly TourStep[] = [
  {
    title: 'How a message travels',
    text: 'Seven servers form a tree. Five chat clients are each connected to one of them.',
    tasks: [
      {
        label: 'Publish as Ann',
        does: 'publish',
        to: ['ann'],
        meanwhile:
          'The message travels up to the root, gets a log index and a timestamp, and travels down to every client.',
        isDone: isDelivered,
      },
    ],
    seen: 'Who decides the order? The root: it assigns each message the next log index, and clients receive messages in index order.',
    pace: 1 / 50,
    messagesPerSecond: 0,
  },
  {
    title: 'A server dies',
    text: 'All clients are publishing. Each server on the way up keeps a copy until the message is committed.',
    tasks: [
      {
        label: 'Kill server b',
        does: 'kill',
        to: ['b'],
        meanwhile: 'The children of b detect the failure and look for a new parent.',
        isDone: isWhole,
      },
    ],
    seen: 'Why was nothing lost? The children of b kept their copies and resent them to their new parent.',
    pace: 1 / 20,
    messagesPerSecond: 20,
  },
  {
    title: 'The root dies',
    text: 'Only the root assigns log indexes, but its in-sync children hold the same log. The clock keeps a record of these servers, the members.',
    tasks: [
      {
        label: 'Kill the root, a',
        does: 'kill',
        to: ['a'],
        meanwhile:
          'The remaining members compare logs. One of them writes itself into the record as the new root.',
        isDone: isWhole,
      },
    ],
    seen: 'What happens when the root dies? A member, which has every delivered message, becomes root and continues with the next index.',
    pace: 1 / 20,
    messagesPerSecond: 20,
  },
  {
    title: 'A network partition',
    text: 'A link fails: every server is running, but the two sides cannot reach each other.',
    tasks: [
      {
        label: 'Partition b and its subtree',
        does: 'part',
        to: ['b'],
        meanwhile: 'After the heartbeat timeout, the root removes b from the record and continues.',
        isDone: isOneSideWaiting,
      },
      {
        label: 'Heal the partition',
        does: 'heal',
        to: [],
        before: 'The side of b cannot reach the record, so it elects no root. Its clients’ messages wait.',
        meanwhile: 'The waiting servers reattach and catch up, and the waiting messages are delivered.',
        isDone: isWhole,
      },
    ],
    seen: 'Every client gets every message once, in the same order. The trade-off: one side had to wait. In the available mode, both sides continue, each in its own order.',
    pace: 1 / 4,
    messagesPerSecond: 10,
  },
  {
    title: 'The power fails',
    text: 'All servers fail at once. Every in-memory copy is lost, but each server has a disk.',
    tasks: [
      {
        label: 'Cut the power',
        does: 'blackout',
        to: [],
        meanwhile: 'All servers are down.',
        isDone: (picture) => isAll('dead', picture),
      },
      {
        label: 'Power on',
        does: 'power',
        to: [],
        before: 'All servers are down. Only what they wrote to disk remains.',
        meanwhile: 'Each server recovers from its disk and looks for the others.',
        isDone: (picture) => isWhole(picture) && picture.clients.every(({ isLoggedIn }) => isLoggedIn),
      },
    ],
    seen: 'Again nothing was lost: a server acknowledges a message only after writing it to disk.',
    pace: 1 / 4,
    messagesPerSecond: 10,
  },
  {
    title: 'Break the code',
    text: 'These servers run in the available mode, which has no record. They lack one rule: that the server with the most complete log replaces a failed root.',
    tasks: [
      {
        label: 'Kill the root, a',
        does: 'kill',
        to: ['a'],
        meanwhile: 'The wrong server takes over. Watch the four lamps.',
        isDone: isBroken,
      },
    ],
    seen: 'A lamp is red: clients received messages in different orders. The lamps are independent checkers that only observe the cluster.',
    pace: 1 / 10,
    messagesPerSecond: 20,
    without: 'most-wins',
    atMs: 450,
  },
  {
    title: 'Your own experiment',
    text: 'Click a server, client or link to inject any fault. The page URL records your actions.',
    tasks: [],
    seen: '',
    pace: 1 / 20,
    messagesPerSecond: 10,
  },
]

/** The initial scenario of a tour step, counted from 1. */
export function scenarioOfStep(step: number): Scenario {
  const { messagesPerSecond, without, atMs } = tour[step - 1]!
  return {
    scene: inMode({ ...defaultScene, messagesPerSecond }, ruleNamed(without)?.mode),
    atMs,
    without,
    step,
  }
}

export interface TourState {
  /** The next or current task, or undefined if all are done. */
  readonly task: Task | undefined
  /** Whether the task's action was taken but has not had its full effect yet. */
  readonly isUnderWay: boolean
}

/** A task is done once its action has taken effect, or once the next task's action was taken. */
export function tourStateOf({ tasks }: TourStep, acts: readonly Act[], picture: Picture): TourState {
  const wasDone = (task: Task): boolean =>
    acts.some(
      ({ atMs, does, to }) =>
        atMs <= picture.atMs && does === task.does && to.every((name, k) => name === task.to[k]),
    )
  const last = tasks.findLastIndex(wasDone)
  if (last === -1) return { task: tasks[0], isUnderWay: false }
  if (!tasks[last]!.isDone(picture)) return { task: tasks[last], isUnderWay: true }
  return { task: tasks[last + 1], isUnderWay: false }
}
