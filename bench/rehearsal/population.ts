/** The rehearsal's users, their rates and their ACLs. Each client has a user of its own name. */

/** The fleet publishes `--rate` states per second, and gets one command for this many of them. */
export const statesPerCommand = 4
/** For each member of the chat, and each Socket.IO server. */
export const chatEveryMs = 2_000

export const webPort = 3000

export const users = {
  commander: ['commander'],
  shared: ['shared-1', 'shared-2'],
  workers: ['worker-1', 'worker-2'],
  archive: ['archive'],
  nodeRed: ['node-red'],
  chatters: ['chatter-1', 'chatter-2', 'chatter-3'],
  pages: ['page-1', 'page-2'],
  webServers: ['web-1', 'web-2'],
} as const

export const deviceName = (number: number): string => `d${String(number).padStart(4, '0')}`
export const deviceNames = (count: number): string[] => Array.from({ length: count }, (_, k) => deviceName(k))
export const usesQosTwo = (number: number): boolean => number % 2 === 0

/** @param guests an operator's change, which affects no client of the rehearsal */
export function aclRules(guests: readonly string[] = []): object[] {
  const { commander, shared, workers, archive, nodeRed, chatters, pages, webServers } = users
  const allow = (filter: string, subjects: readonly string[]): object[] =>
    subjects.flatMap((who) => ['publish', 'subscribe'].map((may) => ({ verdict: 'allow', may, filter, who })))
  const named = (...names: string[]): string[] => names.map((name) => `user:${name}`)
  return [
    ...allow('dev/{user}/#', ['users']),
    ...allow('dev/#', named(...commander, ...shared, ...workers, ...archive, ...nodeRed, ...guests)),
    ...allow('chat/#', named(...chatters, ...pages)),
    ...allow('socket.io/#', named(...webServers)),
  ]
}
