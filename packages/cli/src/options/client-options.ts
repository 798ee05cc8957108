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
    help: 'Publish and subscribe to this topic; in a pipe, print only its messages',
  },
  presence: {
    flag: 'presence',
    kind: toggle,
    help: 'Show users going online and offline; in a pipe as lines {"presence": {"username", "online", "time"}}',
  },
  listen: {
    flag: 'listen',
    kind: toggle,
    help: 'In a pipe: keep running after the input ends, until interrupted',
  },
  count: {
    flag: 'count',
    kind: count('broadcasts'),
    otherwise: 'unlimited',
    help: 'In a pipe: exit after this many messages',
  },
})
