import { count, defineOptions, toggle } from '@jwp/protocol/options'
import { accessOptions } from './access-options.js'

const { port, host, operatorToken } = accessOptions

export const logOptions = defineOptions({
  port: { ...port, help: 'Port of the server whose log is read' },
  host,
  admin: { flag: 'admin', kind: toggle, help: 'Only what operators have changed, with who it was' },
  from: {
    flag: 'from',
    kind: count('entries', '<place>'),
    otherwise: 'the last 100 entries',
    help: 'Begin at this place of the log',
    excludes: ['admin'],
  },
  follow: {
    flag: 'follow',
    char: 'f',
    kind: toggle,
    excludes: ['admin'],
    help: 'Go on with what comes, until Ctrl-C',
  },
  operatorToken,
  json: { flag: 'json', kind: toggle, help: 'Print each entry as a JSON object in a line of its own' },
})
