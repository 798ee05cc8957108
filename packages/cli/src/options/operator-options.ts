/** Who changes something. Where it is told, and by which token, stands in `access-options.ts`. */
import { defineOptions, text } from '@jwp/protocol/options'

export const operatorOptions = defineOptions({
  as: {
    flag: 'as',
    kind: text('<name>'),
    env: 'JWP_AS',
    otherwise: 'your name on this machine',
    help: 'Who you are, for "jwp log --admin": servers take your word for it',
  },
})
