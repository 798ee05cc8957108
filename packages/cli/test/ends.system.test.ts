/** How commands exit on early or repeated signals, a closed terminal, or unwritable output. */
import test, { type ExecutionContext } from 'ava'
import { spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { freePortRange, freePorts } from '@jwp/transport'
import { JwpSession } from './support/jwp-session.js'
import { runJwp } from './support/run-jwp.js'

const session = (t: ExecutionContext): JwpSession => {
  const made = new JwpSession()
  t.teardown(() => made.close())
  return made
}

const supportFile = (name: string): string => new URL(`support/${name}`, import.meta.url).href

test('SIGTERM while a command is still loading gives exit code 0', async (t) => {
  const [port] = await freePorts(1)
  for (const line of [`server -lp ${port}`, `clock -lp ${port}`, 'up', `client -rp ${port}`]) {
    const ended = await runJwp(line.split(' '), {
      environment: { NODE_OPTIONS: `--import=${supportFile('term-while-loading.js')}` },
    })
    t.deepEqual([ended.signal, ended.exitCode], [null, 0], line)
  }
})

test('a server shuts down gracefully with exit code 0 despite repeated SIGTERMs', async (t) => {
  const jwp = session(t)
  const [port] = await freePorts(1)
  const server = await jwp.startUntil(`server -lp ${port}`, /became root/)
  const again = setInterval(() => server.child.kill('SIGTERM'), 2)
  server.child.kill('SIGTERM')
  const ended = await server.ended
  clearInterval(again)
  t.deepEqual([ended.signal, ended.exitCode], [null, 0])
  t.regex(ended.stderr, /left the cluster gracefully/)
})

test('SIGHUP never ends a server or a clock', async (t) => {
  const jwp = session(t)
  const [port, clockPort] = await freePorts(2)
  for (const [line, until] of [
    [`clock -lp ${clockPort}`, /listening/],
    [`server -lp ${port} --clock localhost:${clockPort}`, /became root/],
  ] as const) {
    const running = await jwp.startUntil(line, until)
    running.child.kill('SIGHUP')
    await jwp.until(running, /SIGHUP ignored/)
    running.child.kill('SIGHUP')
    running.child.kill('SIGTERM')
    t.is((await running.ended).exitCode, 0)
  }
})

test('SIGHUP gracefully stops jwp client, and jwp up with all its processes', async (t) => {
  const jwp = session(t)
  const base = await freePortRange(3)
  const up = await jwp.startUntil(
    `up --servers 2 --clock-port ${base} --port-base ${base + 1}`,
    /2 servers up/,
  )
  const client = jwp.start(`client -rp ${base + 1}`)
  client.child.stdin!.write('{"text":"here"}\n')
  await jwp.until(client, /here/)
  client.child.kill('SIGHUP')
  t.is((await client.ended).exitCode, 0)
  up.child.kill('SIGHUP')
  const ended = await up.ended
  t.is(ended.exitCode, 0)
  t.is((ended.stdout.match(/left the cluster gracefully/g) ?? []).length, 2)
})

/** Runs a command with its stdout redirected to /dev/full. */
function onFullDisk(argv: readonly string[], environment: Readonly<Record<string, string>>) {
  const script = fileURLToPath(new URL('../../bin/jwp.js', import.meta.url))
  const child = spawn('sh', ['-c', 'exec "$0" "$@" > /dev/full', process.execPath, script, ...argv], {
    stdio: ['ignore', 'ignore', 'pipe'],
    env: { ...process.env, NO_COLOR: '1', ...environment },
  })
  let stderr = ''
  child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text))
  const ended = new Promise<{ exitCode: number | null; stderr: string }>((resolve) => {
    child.once('close', (exitCode) => resolve({ exitCode, stderr }))
  })
  return { child, ended }
}

test('stdout on a full disk gives an error message and exit code 1, without a stack trace', async (t) => {
  const jwp = session(t)
  const [port] = await freePorts(1)
  await jwp.startUntil(`server -lp ${port} -ms aaa`, /became root/)
  for (const line of [
    '--help',
    'server --help',
    'sim --seeds 1 --json',
    `tree ${port} -s aaa`,
    `tree ${port} -s aaa --watch`,
    'demo --json',
  ]) {
    const { exitCode, stderr } = await onFullDisk(line.split(' '), jwp.environment).ended
    t.is(exitCode, 1, line)
    t.is(stderr, 'error: cannot write to standard output: the disk is full\n', line)
  }
})

test('commands run under a uid that has no account and no home folder', async (t) => {
  const jwp = session(t)
  const [port, clockPort] = await freePorts(2)
  const environment = { NODE_OPTIONS: `--import=${supportFile('no-account.js')}`, HOME: '', SHELL: '' }
  await jwp.startUntil(`server -lp ${port} -ms aaa`, /became root/, environment)
  const tree = await jwp.run(`tree ${port} -s aaa`, environment)
  t.deepEqual([tree.exitCode, tree.stderr], [0, ''])
  const clock = await jwp.run(`clock -lp ${clockPort}`, {
    ...environment,
    JWP_RUNTIME_DIR: '/proc/jwp',
  })
  t.is(clock.exitCode, 1)
  t.regex(
    clock.stderr,
    /^error: cannot store the clock file: .*\(choose another location with --file or --data\)\n$/,
  )
})
