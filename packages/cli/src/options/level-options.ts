import { defineOptions, toggle } from '@jwp/protocol/options'
import { accessOptions } from './access-options.js'
import { operatorOptions } from './operator-options.js'

const { port, host, operatorToken } = accessOptions

export const levelOptions = defineOptions({
  port: { ...port, help: 'Port of the server that is asked; it answers for the whole network' },
  host,
  operatorToken,
  as: operatorOptions.as,
  json: { flag: 'json', kind: toggle, help: 'Print the answer as a JSON object' },
})
