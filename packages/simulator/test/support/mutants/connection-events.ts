/** Connection events on `$sys/clients`. */
import type { Mutant } from './mutant.js'

const file = 'server/dist/core/broker/publishing/clients-topic.js'

export const connectionEventsMutants: readonly Mutant[] = [
  {
    title: 'a new root publishes the connection events of its predecessor again',
    file,
    from: 'newest = event.id;',
    to: ';',
    in: 'mqtt',
  },
  {
    title: 'an outdated connection event from the other side of a partition is not corrected',
    file,
    from: 'if (online === isOnline)',
    to: 'if (true)',
    in: 'mqtt',
  },
  {
    title: "a lost server's MQTT clients get no disconnect event",
    file,
    from: 'if (!permissions.now.opensClients)',
    to: "if (!permissions.now.opensClients || (reason === 'server-lost' && !isOnline))",
    in: 'mqtt',
  },
]
