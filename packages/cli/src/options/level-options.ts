import { defineOptions, toggle } from '@jwp/protocol/options'
import { accessOptions } from './access-options.js'
import { operatorOptions } from './operator-options.js'

const { port, host, operatorToken } = accessOptions

export const levelOptions = defineOptions({
  port: { ...port, help: 'Port of any server in the cluster' },
  host,
  operatorToken,
  as: operatorOptions.as,
  json: { flag: 'json', kind: toggle, help: 'Print the result as a JSON object' },
})
