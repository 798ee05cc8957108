import { count, defineOptions, duration, toggle } from '@jwp/protocol/options'
import { accessOptions } from './access-options.js'

const { port, host, operatorToken } = accessOptions

export const topOptions = defineOptions({
  port: { ...port, help: 'Port of the server used to discover the others' },
  host,
  operatorToken,
  every: {
    flag: 'every',
    char: 'd',
    kind: duration,
    default: 1_000,
    min: 100,
    help: 'Refresh interval',
  },
  count: {
    flag: 'count',
    char: 'n',
    kind: count('pictures'),
    otherwise: 'until q or Ctrl-C',
    help: 'Exit after this many samples',
  },
  json: { flag: 'json', kind: toggle, help: 'Print each sample as a line of JSON' },
})
