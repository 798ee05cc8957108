import { defineOptions, duration, toggle } from '@jwp/protocol/options'
import { accessOptions } from './access-options.js'

export const drainOptions = defineOptions({
  exit: { flag: 'exit', kind: toggle, help: 'Stop the server once it is drained' },
  undo: { flag: 'undo', kind: toggle, help: 'Cancel the drain and accept clients and children again' },
  withinMs: {
    flag: 'within',
    kind: duration,
    default: 60_000,
    min: 1,
    help: 'Drain timeout; draining continues in the background afterwards',
  },
  port: {
    ...accessOptions.port,
    otherwise: 'the argument names the server',
    help: 'Port of the server to drain',
  },
  host: accessOptions.host,
  operatorToken: accessOptions.operatorToken,
  json: { flag: 'json', kind: toggle, help: 'Print each change as a line of JSON' },
})
