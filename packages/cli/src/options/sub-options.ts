import { count, defineOptions, toggle } from '@jwp/protocol/options'
import { loginOptions, usualPort } from './login-options.js'
import { moment } from './moment-kind.js'

export const subOptions = defineOptions({
  ...usualPort,
  ...loginOptions,
  json: { flag: 'json', kind: toggle, help: 'Print each message as a line of JSON' },
  last: {
    flag: 'last',
    kind: count('activities'),
    otherwise: 'none',
    help: 'First replay this many recent messages, within retention',
  },
  from: {
    flag: 'from',
    kind: moment,
    otherwise: 'now',
    help: 'First replay messages since a date, or an age such as 10min',
  },
  forget: {
    flag: 'forget',
    kind: toggle,
    needs: ['device'],
    help: 'Delete these durable subscriptions of the device and exit',
  },
  count: {
    flag: 'count',
    kind: count('activities'),
    otherwise: 'unlimited',
    help: 'Exit after this many messages',
  },
})
