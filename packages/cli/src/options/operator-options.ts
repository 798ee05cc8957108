/** Who changes something. Where it is told, and by which token, stands in `access-options.ts`. */
import { defineOptions, text } from '@jwp/protocol/options'

export const operatorOptions = defineOptions({
  as: {
    flag: 'as',
    kind: text('<name>'),
    env: 'JWP_AS',
    otherwise: 'your OS user name',
    help: 'Name to record in the audit log ("jwp log --admin"); not verified',
  },
})
