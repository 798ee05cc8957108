import { defineOptions, toggle } from '@jwp/protocol/options'
import { accessOptions } from './access-options.js'

const { port, host, operatorToken } = accessOptions

export const dashboardOptions = defineOptions({
  port: { ...port, help: 'Port of the server that serves the dashboard' },
  host,
  operatorToken,
  open: { flag: 'open', kind: toggle, help: 'Also open the URL in a browser' },
  json: { flag: 'json', kind: toggle, help: 'Print the URL as a JSON object' },
})
