import test from 'ava'
import { rewriteArgv } from '#dist/shared/flags/argv-rewriting.js'
import { argumentsForFlags, knownFlagsOf } from '#dist/shared/flags/known-flags.js'
import { COMMANDS } from '#dist/command-table.js'
import { sharedServerFlags } from '#dist/shared/flags/server-flags.js'

const up = knownFlagsOf(COMMANDS['up']!)
const networkWide = knownFlagsOf({ flags: sharedServerFlags })

const words = (typed: string): string[] => argumentsForFlags(networkWide, rewriteArgv(typed.split(' '), up))

test('jwp up forwards only the shared server flags, however they were spelt', (t) => {
  t.deepEqual(
    words('-n 3 --data x --fan-out=4 -max-rate 5 --no-balance --offline=all -sync_interval 7 --json'),
    ['--max-rate=5', '--no-balance', '--offline=all', '--sync_interval=7'],
  )
})

test('a value that looks like a flag is not forwarded as one', (t) => {
  t.deepEqual(words('--data --max-rate=5'), [])
})

test('jwp server accepts every flag that jwp up forwards', (t) => {
  const server = knownFlagsOf(COMMANDS['server']!)
  t.deepEqual(
    [...networkWide.keys()].filter((name) => !server.has(name)),
    [],
  )
})
