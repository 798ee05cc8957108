/** Saved contexts: what they store, and how flags and variables override them. */
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { freePort, lockForProcess } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { withContext } from '#dist/shared/context/active-context.js'
import { runJwp } from './support/run-jwp.js'

async function setUp(t: ExecutionContext) {
  const folder = mkdtempSync(join(tmpdir(), 'jwp-test-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const requests: string[] = []
  const listen = async (name: string): Promise<string> => {
    const server = createServer(({ headers }, response) => {
      requests.push(`${name} ${headers.authorization}`)
      response.end('{"index":1,"rules":[]}')
    }).listen(0, '127.0.0.1')
    t.teardown(() => server.close().closeAllConnections())
    await once(server, 'listening')
    return String((server.address() as AddressInfo).port)
  }
  const tokenFile = join(folder, 'my token')
  writeFileSync(tokenFile, 'from-the-file\n', { mode: 0o600 })
  const file = join(folder, 'jwp/contexts.json')
  const jwp = (argv: string[], environment = {}) =>
    runJwp(argv, {
      environment: { XDG_CONFIG_HOME: folder, JWP_RUNTIME_DIR: folder, JWP_CONTEXT: '', ...environment },
    })
  const ports = { prod: await listen('prod'), test: await listen('test') }
  for (const [name, port] of Object.entries(ports)) {
    const flags = ['-rh', '127.0.0.1', '-rp', port, '--operator-token-file', relative('.', tokenFile)]
    t.is((await jwp(['context', 'add', name, ...flags])).exitCode, 0)
  }
  return { jwp, requests, ports, file, tokenFile }
}

test('a context supplies the address and the token, unless a flag or a variable does', async (t) => {
  const { jwp, requests, ports } = await setUp(t)
  const list = ['access', 'list']
  t.regex((await jwp(list)).stderr, /no local server/)
  await jwp(['context', 'use', 'prod'])
  await jwp(list)
  await jwp([...list, '--context', 'test'], { JWP_CONTEXT: 'prod' })
  await jwp(list, { JWP_CONTEXT: 'test', JWP_OPERATOR_TOKEN: 'from-the-variable' })
  await jwp([...list, '-rp', ports.test, '--operator-token', 'from-the-flag'])
  t.deepEqual(requests, [
    'prod Bearer from-the-file',
    'test Bearer from-the-file',
    'test Bearer from-the-variable',
    'test Bearer from-the-flag',
  ])
  t.regex((await jwp([...list, '--context', 'local'])).stderr, /no local server/)
  t.regex(
    (await jwp([...list, '--context', 'prd'])).stderr,
    /there is no context "prd"\ntry: one of prod, test/,
  )
})

test('a change names its context, and a context alone chooses no server to drain', async (t) => {
  const { jwp, requests } = await setUp(t)
  await jwp(['context', 'use', 'prod'])
  t.is((await jwp(['access', 'list'])).stderr, '')
  t.like(await jwp(['purge', 'chat/lobby']), { exitCode: 0, stderr: 'using the context prod\n' })
  requests.length = 0
  t.regex((await jwp(['drain'])).stderr, /name the server to drain/)
  t.deepEqual(requests, [])
})

test("a command that leaves its context's address says where it goes", async (t) => {
  const { jwp, ports } = await setUp(t)
  await jwp(['context', 'use', 'prod'])
  const stderrOf = async (...argv: string[]): Promise<string> => (await jwp(argv)).stderr
  t.is(
    await stderrOf('purge', 'chat', '-rp', ports.test),
    `using 127.0.0.1:${ports.test}, not the address of the context prod\n`,
  )
  t.is(await stderrOf('purge', 'chat', '-rh', '127.0.0.1', '-rp', ports.prod), 'using the context prod\n')
  t.regex(await stderrOf('purge', 'chat', '-rh', 'localhost'), /^using localhost:\d+, not the address/)
  const unused = String(await freePort())
  for (const argv of [
    ['users', '-rp', unused],
    ['tree', unused],
    ['doctor', `127.0.0.1:${unused}`],
  ])
    t.regex(
      await stderrOf(...argv),
      new RegExp(`^note: \\S+:${unused} is not the address of the context`, 'm'),
    )
})

test('a request for confirmation names the context, or the address that has replaced its own', async (t) => {
  const { file, ports } = await setUp(t)
  const questionWith = (...flags: string[]): string => {
    const script = `
      const { withContext } = await import('${import.meta.resolve('#dist/shared/context/active-context.js')}')
      const { isConfirmed } = await import('${import.meta.resolve('#dist/shared/access/confirm.js')}')
      withContext(${JSON.stringify(['--context=prod', ...flags])}, 'operator', ['rh', 'rp'])
      await isConfirmed('Purge?')`
    const options = { env: { JWP_CONTEXTS_FILE: file }, input: '', encoding: 'utf8' } as const
    return spawnSync(process.execPath, ['--input-type=module', '-e', script], options).stderr
  }
  t.is(questionWith(), 'Purge in the context prod? [y/N] ')
  t.is(questionWith(`--rp=${ports.test}`), `Purge in the cluster at 127.0.0.1:${ports.test}? [y/N] `)
})

test('contexts are listed and removed, and hold the paths of secrets only', async (t) => {
  const { jwp, ports, file, tokenFile } = await setUp(t)
  await jwp(['context', 'use', 'test'])
  t.regex((await jwp(['context'])).stdout, new RegExp(`^\\* test +127.0.0.1:${ports.test} `, 'm'))
  t.like(JSON.parse((await jwp(['context', 'list', '--json'])).stdout), {
    current: 'test',
    contexts: { prod: { rp: Number(ports.prod), 'operator-token-file': tokenFile } },
  })
  t.notRegex(readFileSync(file, 'utf8'), /from-the-file/)
  t.regex((await jwp(['context', 'remove', 'test'])).stdout, /commands now use local/)
  t.deepEqual(Object.keys(JSON.parse(readFileSync(file, 'utf8')) as object), ['contexts'])
  for (const wrong of [
    ['add', 'x', '-rp', '1', '--operator-token', 'secret'],
    ['add', 'x', '-rp', '1', '--operator-token-file', `${tokenFile}-missing`],
    ['add', 'x', '-rp', '1', '--tls-ca', tokenFile],
    ['add', 'local', '-rp', '1'],
    ['add', '__proto__', '-rp', '1'],
    ['add', 'x'],
    ['use', 'test'],
    ['remove', 'constructor'],
  ])
    t.is((await jwp(['context', ...wrong])).exitCode, 2, wrong.join(' '))
})

test('--context may also precede the command', async (t) => {
  const { jwp, requests } = await setUp(t)
  for (const flag of [['--context', 'prod'], ['--context=test']]) await jwp([...flag, 'access', 'list'])
  t.deepEqual(requests, ['prod Bearer from-the-file', 'test Bearer from-the-file'])
})

test('commands that change the contexts at once keep all changes', async (t) => {
  const { jwp, file } = await setUp(t)
  const unlock = lockForProcess(file)
  const names = ['a', 'b', 'c', 'd']
  const adding = names.map((name) => jwp(['context', 'add', name, '-rp', '1']))
  // Reading needs no lock. By its end, the others are likely to be waiting for it.
  t.notRegex((await jwp(['context', 'list'])).stdout, /localhost:1$/m)
  unlock()
  t.deepEqual(
    (await Promise.all(adding)).map(({ exitCode }) => exitCode),
    [0, 0, 0, 0],
  )
  const { contexts } = JSON.parse(readFileSync(file, 'utf8')) as { contexts: object }
  t.deepEqual(Object.keys(contexts).sort(), [...names, 'prod', 'test'])
})

test('a damaged contexts file stops a command, and is never overwritten', async (t) => {
  const { jwp, file } = await setUp(t)
  writeFileSync(file, '{"current": "prod",')
  for (const argv of [['users'], ['context', 'add', 'x', '-rp', '1']])
    t.regex((await jwp(argv)).stderr, /^error: cannot use .*contexts\.json/)
  t.is(readFileSync(file, 'utf8'), '{"current": "prod",')
})

test("a context's password is used only for its own user, and never as a server's secret", async (t) => {
  const { file } = await setUp(t)
  const ann = { rh: 'h', u: 'ann', 'secret-file': '/ann', 'operator-token-file': '/token' }
  writeFileSync(file, `\ufeff${JSON.stringify({ contexts: { ann, private: { 'tls-ca': '/ca' } } })}`)
  Object.assign(process.env, { JWP_CONTEXTS_FILE: file, JWP_CONTEXT: 'ann' })
  t.teardown(() => void Object.assign(process.env, { JWP_CONTEXTS_FILE: '', JWP_CONTEXT: 'local' }))
  const added = (use: 'client' | 'operator', ...argv: string[]): string =>
    withContext(argv, use, Object.keys(ann))
      .filter((word) => !argv.includes(word))
      .join(' ')
  t.is(added('client'), '--rh=h --u=ann --secret-file=/ann')
  t.is(added('client', '--u=ann'), '--rh=h --secret-file=/ann')
  t.is(added('client', '--u=bob'), '--rh=h')
  t.is(added('client', '--s=new'), '--rh=h --u=ann')
  t.is(added('client', '--token=t'), '--rh=h')
  t.is(added('client', '--', '--rh=payload'), '--rh=h --u=ann --secret-file=/ann')
  t.is(added('operator'), '--rh=h --operator-token-file=/token')
  t.deepEqual(withContext(['--context=private'], 'operator', ['tls-ca']), [
    '--tls-ca=/ca',
    '--context=private',
  ])
  t.false(withContext(['--context=private', '--tls'], 'operator', ['tls-ca']).includes('--tls-ca=/ca'))
})
