/** `--help` as a terminal shows it. */
import test from 'ava'
import { COMMANDS } from '#dist/command-table.js'
import { runJwp } from './support/run-jwp.js'

async function helpAt(columns: number, ...command: string[]): Promise<string> {
  const environment = { OCLIF_COLUMNS: String(columns) }
  const { exitCode, stdout } = await runJwp([...command, '--help'], { environment })
  return exitCode === 0 ? stdout : ''
}

for (const [command, columns] of [...Object.keys(COMMANDS), ''].flatMap((name) => [
  [name, 80] as const,
  [name, 120] as const,
])) {
  test(`jwp ${command} --help fits into ${columns} columns`, async (t) => {
    const lines = (await helpAt(columns, ...(command === '' ? [] : [command]))).split('\n')
    t.true(lines.length > 10)
    t.deepEqual(
      lines.filter((line) => line.length > columns),
      [],
    )
    t.false(lines.some((line) => line.includes('\u00a0')))
  })
}

test('--help lists flags in ordered groups, each followed by its default and variable', async (t) => {
  const help = await helpAt(120, 'server')
  const headlines = [...help.matchAll(/^([A-Z ]*FLAGS|DESCRIPTION|EXAMPLES)$/gm)].map(([line]) => line)
  t.deepEqual(headlines, [
    'FLAGS',
    'SECRET FLAGS',
    'STORAGE FLAGS',
    'TLS FLAGS',
    'TREE FLAGS',
    'CLIENT FLAGS',
    'ACCOUNT FLAGS',
    'GROWTH FLAGS',
    'DESCRIPTION',
    'EXAMPLES',
  ])
  t.regex(
    help,
    /^ {2}--max-children=<n> +Maximum children (?:(?!--)[^])*\(default: 8;\s+env: JWP_MAX_CHILDREN\)$/m,
  )
  t.regex(help, /^ {2}-lp=<port> +Port .*\(required;\s+env: JWP_LP\)/m)
})

test('jwp --help lists the commands for running a cluster first', async (t) => {
  const commands = [...(await helpAt(80)).matchAll(/^ {2}(\w+) {2,}[A-Z]/gm)].map(([, command]) => command)
  t.deepEqual(commands, Object.keys(COMMANDS))
  t.regex(await helpAt(80), /^RUN A CLUSTER\n {2}up [^]*^MONITOR\n {2}tree /m)
  t.deepEqual(commands.slice(0, 3), ['up', 'server', 'clock'])
})

test('every command that talks to a server takes -rh and -rp, and none reads an argument from stdin', async (t) => {
  const { COMMANDS } = await import('#dist/command-table.js')
  const without = Object.entries(COMMANDS).filter(
    ([, { flags }]) => !('rp' in (flags ?? {}) && 'rh' in flags),
  )
  t.deepEqual(without.map(([name]) => name).sort(), [
    'chaos',
    'clock',
    'completion',
    'config',
    'demo',
    'etcd',
    'init',
    'restore',
    'sim',
    'up',
  ])
  for (const { args } of Object.values(COMMANDS))
    for (const each of Object.values(args ?? {})) t.like(each, { ignoreStdin: true })
})
