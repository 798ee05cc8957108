import { defineOptions, secretText, text, toggle } from '@jwp/protocol/options'
import { remoteOptions } from '@jwp/server/options'
import { operatorOptions } from './operator-options.js'

export const accessOptions = defineOptions({
  port: {
    flag: remoteOptions.port.flag,
    singleDash: true,
    kind: remoteOptions.port.kind,
    otherwise: 'the first local server in the keyring',
    help: 'Port of any server; changes apply cluster-wide',
  },
  host: { ...remoteOptions.host, help: 'Host of that server' },
  who: {
    flag: 'who',
    kind: text('<who>'),
    default: 'everyone',
    help: 'Principal of the rule: everyone, anonymous or user:NAME',
  },
  operatorToken: {
    flag: 'operator-token',
    kind: secretText('<token>'),
    env: 'JWP_OPERATOR_TOKEN',
    file: 'operator-token-file',
    otherwise: 'from the local keyring',
    help: 'Operator token of the server',
  },
  as: operatorOptions.as,
  json: { flag: 'json', kind: toggle, help: 'Print the rules as one JSON object' },
})
