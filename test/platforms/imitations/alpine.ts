/** The loader of `fs-native-extensions` recognises Alpine by one file. `binaries.system.test.ts` covers musl itself. */
import fs from 'node:fs'
import { intercept } from './patching.js'

intercept(fs, 'existsSync', (args, proceed) => args[0] === '/etc/alpine-release' || proceed(args))
