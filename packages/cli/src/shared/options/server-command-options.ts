/** Server options that exist only on the command line. The others are in `@jwp/server/options`. */
import { defaultClockPort, defaultHost, defineOptions, text, toggle } from '@jwp/protocol/options'
import { serverOptionGroups } from '@jwp/server/options'
import { endpoint, endpoints, peerList } from './endpoint-kinds.js'

/** The `--config` option, shared by servers and clocks. */
export const configOption = defineOptions({
  config: {
    flag: 'config',
    kind: text('<file>'),
    otherwise: 'none',
    ownOnly: true,
    help: 'YAML or JSON file whose keys are the names of these flags; flags and variables override it; reloaded on SIGHUP',
  },
})

export const addressOptions = defineOptions({
  advertise: {
    flag: 'advertise',
    kind: endpoint,
    otherwise: '-lh and -lp',
    ownOnly: true,
    help: 'Address at which others reach this server, if its port is forwarded (container, relay)',
  },
  peers: {
    flag: 'peers',
    kind: peerList,
    otherwise: 'none',
    env: 'JWP_PEERS',
    help: 'Comma-separated servers of the cluster, this one included, which share one secret; a new cluster starts only when all are up and empty',
  },
  clocks: {
    flag: 'clock',
    kind: endpoints,
    default: [{ hostname: defaultHost, port: defaultClockPort }],
    help: 'Comma-separated clock addresses; a joining server learns them from its parent',
  },
})

export const growthOptions = defineOptions({
  autoscale: {
    flag: 'autoscale',
    kind: toggle,
    group: serverOptionGroups.growth,
    needs: ['max-clients'],
    help: 'Start another server when all are full, and redirect clients to it',
  },
})

/** Logging options, shared by servers and clocks. */
export const logOptions = defineOptions({
  json: { flag: 'json', kind: toggle, help: 'Log JSON lines' },
  logFile: {
    flag: 'log-file',
    kind: text('<file>'),
    otherwise: 'standard error',
    ownOnly: true,
    help: 'Append the log to this file; SIGHUP reopens it, for logrotate',
  },
})

export const limitsFileOption = defineOptions({
  limitsFile: {
    flag: 'limits-file',
    kind: text('<file>'),
    otherwise: 'none',
    group: serverOptionGroups.clients,
    help: 'File of limits that override flags, one per line, such as max-rate=100; reloaded on SIGHUP',
  },
})
