/**
 * Imitates Alpine by pretending that /etc/alpine-release exists, which is all that the loader of `fs-native-extensions`
 * checks. `binaries.system.test.ts` tests compatibility with musl itself.
 */
import fs from 'node:fs'
import { intercept } from './patching.js'

intercept(fs, 'existsSync', (args, proceed) => args[0] === '/etc/alpine-release' || proceed(args))
