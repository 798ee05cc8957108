import { defineOptions, secretText, text, toggle } from '@jwp/protocol/options'
import { accessOptions } from './access-options.js'
import { operatorOptions } from './operator-options.js'

const { port, host, operatorToken } = accessOptions

export const usersOptions = defineOptions({
  port,
  host,
  reason: {
    flag: 'reason',
    kind: text('<text>'),
    otherwise: 'none',
    help: 'With ban and kick: the reason shown to the user',
  },
  newSecret: {
    flag: 'new-secret',
    kind: secretText('<secret>'),
    env: 'JWP_NEW_SECRET',
    file: 'new-secret-file',
    otherwise: 'generated and printed',
    help: 'With passwd: the new password',
  },
  all: { flag: 'all', kind: toggle, help: 'With list: include offline users' },
  operatorToken,
  as: operatorOptions.as,
  json: { flag: 'json', kind: toggle, help: 'With list and show: print one JSON object' },
})
