import { count, defineOptions, toggle } from '@jwp/protocol/options'
import { accessOptions } from './access-options.js'

const { port, host, operatorToken } = accessOptions

export const logOptions = defineOptions({
  port: { ...port, help: 'Port of the server whose log to read' },
  host,
  admin: { flag: 'admin', kind: toggle, help: 'Show the audit log: operator changes and who made them' },
  from: {
    flag: 'from',
    kind: count('entries', '<place>'),
    otherwise: 'the last 100 entries',
    help: 'Start at this log index',
    excludes: ['admin'],
  },
  follow: {
    flag: 'follow',
    char: 'f',
    kind: toggle,
    excludes: ['admin'],
    help: 'Follow new entries until Ctrl-C',
  },
  operatorToken,
  json: { flag: 'json', kind: toggle, help: 'Print each entry as a line of JSON' },
})
