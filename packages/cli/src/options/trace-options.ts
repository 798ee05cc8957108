import { count, defineOptions, toggle } from '@jwp/protocol/options'
import { accessOptions } from './access-options.js'

const { port, host, operatorToken } = accessOptions

export const traceOptions = defineOptions({
  port: { ...port, help: 'Port of the server used to discover the others' },
  host,
  operatorToken,
  rate: {
    flag: 'rate',
    kind: count('messages per second'),
    default: 5,
    max: 50,
    help: 'Maximum messages traced per second',
  },
  bodies: { flag: 'bodies', kind: toggle, help: 'Also print message payloads' },
  count: {
    flag: 'count',
    char: 'n',
    kind: count('messages'),
    otherwise: 'until Ctrl-C',
    help: 'Exit after this many messages',
  },
  json: { flag: 'json', kind: toggle, help: 'Print each message as a line of JSON' },
})
