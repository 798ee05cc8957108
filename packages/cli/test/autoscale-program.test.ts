/** Which of its flags a server forwards to the servers that it starts by autoscaling. */
import test from 'ava'
import { rewriteArgv } from '#dist/shared/flags/argv-rewriting.js'
import { knownFlagsOf } from '#dist/shared/flags/known-flags.js'
import { COMMANDS } from '#dist/command-table.js'
import { autoscaleProgram } from '#dist/actions/server/autoscale-program.js'

function handedOn(line: string, dataFolder?: string): string[] {
  const argv = rewriteArgv(line.split(' '), knownFlagsOf(COMMANDS['server']!))
  const { file, args } = autoscaleProgram(argv, dataFolder)(4_000)
  const [script, command, ...flags] = args
  if (file !== process.execPath || !script?.endsWith('jwp.js') || command !== 'server')
    throw new Error(script)
  return [...flags]
}

test('an autoscaled server inherits cluster-wide flags, but not per-server ones', (t) => {
  const own =
    '-lp 3781 -rp 3780 -rh alpha -s aaa -ms bbb --name here --secret-file own.key --parent-secret-file a.key --end-when-idle 5s'
  const shared =
    '-lh beta.lan --clock c:3779,d:3779 --no-balance --max-clients 5 --autoscale --autoscale-max 9 --tls-cert c.pem --json'
  t.deepEqual(handedOn(`${own} ${shared}`), rewriteArgv(shared.split(' '), knownFlagsOf(COMMANDS['server']!)))
})

test("an autoscaled server's command line contains no secrets", (t) => {
  t.deepEqual(handedOn('-ms=sss --s=-odd --lp=3781'), [])
})

test('a server with --data gives each autoscaled server its own data folder', (t) => {
  t.deepEqual(handedOn('--data /var/lib/jwp --data-sync off', '/var/lib/jwp'), [
    '--data-sync=off',
    '--data=/var/lib/jwp-4000',
  ])
  t.deepEqual(handedOn('--data /var/lib/alpha.lan/', '/var/lib/alpha.lan/'), [
    '--data=/var/lib/alpha.lan-4000',
  ])
})
