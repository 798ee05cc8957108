import { count, defineOptions, toggle } from '@jwp/protocol/options'
import { accessOptions } from './access-options.js'

export const eventsOptions = defineOptions({
  follow: {
    flag: 'follow',
    char: 'f',
    kind: toggle,
    help: 'Follow new events until Ctrl-C',
  },
  last: {
    flag: 'last',
    kind: count('events'),
    default: 20,
    help: 'Number of past events to print first; each server keeps the last 1000',
  },
  port: { ...accessOptions.port, help: 'Port of the server used to discover the others' },
  host: accessOptions.host,
  operatorToken: accessOptions.operatorToken,
  json: { flag: 'json', kind: toggle, help: 'Print JSON lines even on a terminal' },
})
