import { defineOptions, toggle } from '@jwp/protocol/options'
import { loginOptions, usualPort } from './login-options.js'

export const pubOptions = defineOptions({
  ...usualPort,
  ...loginOptions,
  retain: {
    flag: 'retain',
    kind: toggle,
    help: "Retain as the topic's last value for future subscribers; {} clears it",
  },
  json: {
    flag: 'json',
    kind: toggle,
    help: "Print each message's log position as a line of JSON with epoch, index and timestamp",
  },
})
