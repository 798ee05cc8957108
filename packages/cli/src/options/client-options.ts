import { count, defineOptions, toggle } from '@jwp/protocol/options'
import { loginOptions, usualPort } from './login-options.js'
import { topic } from './topic-kind.js'

export const clientOptions = defineOptions({
  ...usualPort,
  ...loginOptions,
  topic: {
    flag: 'topic',
    kind: topic,
    otherwise: 'everybody',
    help: 'Speak to those who take this topic; in a pipe, print it and nothing else',
  },
  presence: {
    flag: 'presence',
    kind: toggle,
    help: 'Show who comes and goes; in a pipe as lines {"presence": {"username", "online", "time"}}',
  },
  listen: {
    flag: 'listen',
    kind: toggle,
    help: 'In a pipe: stay after the end of the input, until a signal comes',
  },
  count: {
    flag: 'count',
    kind: count('broadcasts'),
    otherwise: 'no end',
    help: 'In a pipe: end after this many broadcasts',
  },
})
