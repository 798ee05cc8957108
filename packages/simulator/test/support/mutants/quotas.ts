/**
 * Mutants of the quotas: the capacity kept for other users, reservations for requests in flight, and usage accounting.
 */
import type { Mutant } from './mutant.js'

const quota = 'server/dist/core/broker/quotas/quota.js'

export const quotaMutants: readonly Mutant[] = [
  {
    title: 'quotas: one user may fill a whole quota, leaving no reserve for other users',
    file: quota,
    from: '(timesFree * free - own + slack) / (timesFree + 1)',
    to: 'free',
    in: 'quotas',
  },
  {
    title: 'quotas: requests in flight reserve no capacity',
    file: quota,
    from: 'this.limit < Infinity && amount > this.usage.claimed(key)',
    to: 'false',
    in: 'quotas',
  },
  {
    title: 'quotas: abandoned sessions lock out new ones',
    file: 'server/dist/core/broker/quotas/displacement.js',
    from: 'freed < wanted',
    to: 'false',
    in: 'quotas',
    breaks: 'abandoned sessions give way',
  },
  {
    title: "quotas: a flood of sessions displaces a lighter user's",
    file: 'server/dist/core/broker/quotas/displacement.js',
    from: 'const now = this.#now;',
    to: "const now = this.#now; if (absences.longestOf('anonymous')) return absences.longestOf('anonymous');",
    in: 'quotas',
    breaks: 'an MQTT session is resumed',
  },
  {
    title: 'quotas: a deleted subscription stays counted',
    file: 'server/dist/core/broker/mqtt-sessions/session-rows.js',
    from: '(after[quota] ?? 0) - (before[quota] ?? 0)',
    to: "(after[quota] ?? 0) - (name[0] === 's' ? 0 : before[quota] ?? 0)",
    in: 'quotas',
  },
  {
    title: 'quotas: messages that did not fit into a full MQTT queue are not read again',
    file: 'server/dist/core/protocols/mqtt/queueing.js',
    from: 'streams.rewind(id, this.#stoppedAt)',
    to: 'void 0',
    in: 'quotas',
  },
]
