import {
  count,
  defaultClockPort,
  defaultServerPort,
  defineOptions,
  host,
  port,
  text,
  toggle,
} from '@jwp/protocol/options'

export const upOptions = defineOptions({
  count: {
    flag: 'servers',
    char: 'n',
    kind: count('servers'),
    default: 3,
    min: 1,
    max: 100,
    help: 'Number of servers',
  },
  clockPort: { flag: 'clock-port', kind: port, default: defaultClockPort, help: 'Port of the clock' },
  firstPort: {
    flag: 'port-base',
    kind: port,
    default: defaultServerPort,
    help: 'Port of the first server; the others use the following ports',
  },
  bindHost: {
    flag: 'bind',
    kind: host('<address>'),
    otherwise: 'loopback',
    help: 'Address on which the servers listen; 0.0.0.0 or :: for all interfaces',
  },
  fanOut: {
    flag: 'fan-out',
    kind: count('servers'),
    default: 2,
    help: 'Children per server',
    raise: 'shallower tree',
    lower: 'deeper tree',
  },
  data: {
    flag: 'data',
    kind: text('<folder>'),
    otherwise: 'in memory only',
    help: 'Persist data in subdirectories of this directory, and resume from them',
  },
  open: {
    flag: 'open',
    kind: toggle,
    help: 'Show the tree in a browser, with buttons to kill, stop and start servers',
  },
  json: { flag: 'json', kind: toggle, help: 'Log JSON lines and do not draw the tree' },
})
