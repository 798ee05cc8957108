import { count, defineOptions, toggle } from '@jwp/protocol/options'

export const demoOptions = defineOptions({
  perSecond: {
    flag: 'rate',
    kind: count('messages per second'),
    default: 500,
    help: 'Total messages per second across all clients',
  },
  open: {
    flag: 'open',
    kind: toggle,
    help: 'Show the tree in a browser, and keep the servers running after the demo until Ctrl-C',
  },
  json: { flag: 'json', kind: toggle, help: 'Print only the final result, as JSON' },
})
