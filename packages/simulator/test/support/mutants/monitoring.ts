/** What operators are told. */
import type { Mutant } from './mutant.js'

export const monitoringMutants: readonly Mutant[] = [
  {
    title: 'a backlog is reported as old as soon as a message waits in it',
    file: 'server/dist/core/broker/monitoring/backlogs/near-limit.js',
    from: 'olderThan(nearly * ageMs)',
    to: 'olderThan(0)',
    in: 'mqtt',
    breaks: 'a backlog is reported only when it is near a limit',
  },
]
