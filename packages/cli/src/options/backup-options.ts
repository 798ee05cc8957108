import { defineOptions } from '@jwp/protocol/options'
import { dataOptions } from '@jwp/server/options'
import { accessOptions } from './access-options.js'

const { port, host, operatorToken } = accessOptions

export const backupOptions = defineOptions({
  port: { ...port, help: 'Port of any server in the cluster' },
  host,
  operatorToken,
})

export const restoreOptions = defineOptions({
  data: {
    flag: dataOptions.path.flag,
    kind: dataOptions.path.kind,
    required: true,
    help: 'Data directory to create; must be empty or missing',
  },
})
