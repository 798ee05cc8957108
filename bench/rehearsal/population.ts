/** The rehearsal's users, their rates and their ACLs. Each client has a user of its own name. */
import { Random } from '@jwp/protocol'

/** The fleet publishes `--rate` states per second, and gets one command for this many of them. */
export const statesPerCommand = 4
/** For each member of the chat, and each Socket.IO server. */
export const chatEveryMs = 2_000
/** The first devices publish so often that every fault holds up several of their messages. They add to `--rate`. */
export const busyDevices = 6
export const busyEveryMs = 1_000
export const oneShotEveryMs = 1_500

export const webPort = 3000

/** A retention policy keeps this stream for the whole run. Its topic has the same name. */
export const keptStream = 'chat/chatter-1'
export const counterTopic = 'counter'

export const users = {
  commander: ['commander'],
  shared: ['shared-1', 'shared-2'],
  workers: ['worker-1', 'worker-2'],
  archive: ['archive'],
  dashboard: ['dashboard'],
  oneShots: ['script-1', 'script-2'],
  tenant: ['tenant'],
  inspector: ['inspector'],
  nodeRed: ['node-red'],
  chatters: ['chatter-1', 'chatter-2', 'chatter-3'],
  listener: ['listener'],
  pages: ['page-1', 'page-2'],
  webServers: ['web-1', 'web-2'],
} as const

export const deviceName = (number: number): string => `d${String(number).padStart(4, '0')}`
export const deviceNames = (count: number): string[] => Array.from({ length: count }, (_, k) => deviceName(k))
/** One in ten of the quiet devices sleeps for minutes at a time. */
export const isSleeper = (number: number, seed: number): boolean =>
  number >= busyDevices && new Random(seed * 100_000 + number).chance(0.1)
export const usesQosTwo = (number: number): boolean => number % 2 === 0

/** @param guests an operator's change, which affects no client of the rehearsal */
export function aclRules(guests: readonly string[] = []): object[] {
  const {
    commander,
    shared,
    workers,
    archive,
    dashboard,
    tenant,
    inspector,
    nodeRed,
    chatters,
    pages,
    webServers,
  } = users
  const allow = (filter: string, subjects: readonly string[]): object[] =>
    subjects.flatMap((who) => ['publish', 'subscribe'].map((may) => ({ verdict: 'allow', may, filter, who })))
  const named = (...names: string[]): string[] => names.map((name) => `user:${name}`)
  return [
    ...allow('dev/{user}/#', ['users']),
    ...allow(
      'dev/#',
      named(
        ...commander,
        ...shared,
        ...workers,
        ...archive,
        ...dashboard,
        ...inspector,
        ...nodeRed,
        ...guests,
      ),
    ),
    ...named(...shared).map((who) => ({ verdict: 'allow', may: 'group', filter: 'shared', who })),
    ...named(...workers).map((who) => ({ verdict: 'allow', may: 'group', filter: 'workers', who })),
    ...allow('tenant/#', named(...tenant, ...archive, ...inspector)),
    ...allow('chat/#', named(...chatters, ...users.listener, ...pages)),
    ...allow(counterTopic, named(...chatters)),
    ...named(...inspector).flatMap((who) =>
      [keptStream, '$presence'].map((filter) => ({ verdict: 'allow', may: 'subscribe', filter, who })),
    ),
    ...allow('socket.io/#', named(...webServers)),
  ]
}
