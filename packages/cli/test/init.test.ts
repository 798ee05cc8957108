/** What `jwp init` writes, keeps and refuses. `test/deploy` runs the result. */
import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { parse } from 'yaml'
import { readConfigFile } from '#dist/shared/config/config-file.js'
import { createAuthority, issue } from '#dist/actions/init/certificates.js'
import { addClusterFiles } from '#dist/actions/init/cluster-files.js'
import { ClusterFolder } from '#dist/actions/init/cluster-folder.js'
import { planLayout, type LayoutFlags } from '#dist/actions/init/layout.js'
import { initOptions } from '#dist/shared/options/init-options.js'
import { runJwp } from './support/run-jwp.js'

const hosts = ['alpha', 'beta', 'gamma']

function setUp(t: ExecutionContext) {
  const home = mkdtempSync(join(tmpdir(), 'jwp-test-'))
  t.teardown(() => rmSync(home, { recursive: true }))
  const path = (name = ''): string => join(home, 'prod', name)
  const read = (name: string): string => readFileSync(path(name), 'utf8')
  const files = (): string[] =>
    readdirSync(path(), { recursive: true, encoding: 'utf8' }).filter((name) => statSync(path(name)).isFile())
  return {
    home,
    path,
    read,
    files,
    settings: (name: string) => parse(read(name)) as Record<string, unknown>,
    contents: () => Object.fromEntries(files().map((name) => [name, read(name)])),
    init: async (flags: LayoutFlags = {}, renews = false): Promise<string[]> => {
      const folder = new ClusterFolder(path())
      const layout = planLayout(flags, folder.previousLayout)
      await addClusterFiles(folder, layout, renews)
      return folder.write(layout).sort()
    },
  }
}

test("init: every host is strict and closed, has its own keys, and gets no CA's key", async (t) => {
  const { init, read, files, settings, path } = setUp(t)
  await init({ hosts: [...hosts, '10.1.2.3'] })
  for (const host of [...hosts, '10.1.2.3']) {
    t.like(settings(`${host}/server.yaml`), {
      lh: host,
      strict: true,
      anonymous: 'deny',
      registration: 'closed',
      access: 'closed',
    })
    t.deepEqual(settings(`${host}/server.yaml`)['peers'], ['alpha:3781', 'beta:3781', 'gamma:3781'])
    t.truthy(readConfigFile(path(`${host}/server.yaml`), 'server').get('tls-cert'))
    t.is(existsSync(path(`${host}/etcd.yaml`)), hosts.includes(host))
  }
  t.is(new X509Certificate(read('10.1.2.3/server.crt')).checkIP('10.1.2.3'), '10.1.2.3')
  t.like(settings('beta/etcd.yaml'), {
    'auto-compaction-retention': '1h',
    'initial-cluster-state': undefined,
  })
  t.false(
    new X509Certificate(read('beta/server.crt')).checkIssued(new X509Certificate(read('beta/etcd-ca.crt'))),
  )

  const keys = files().filter((name) => read(name).includes('PRIVATE KEY'))
  t.is(new Set(keys.map(read)).size, 2 + 4 + 3)
  t.is(keys.length, 2 + 4 + 3)
  for (const name of [...keys, 'secrets/secret', 'beta/secret', 'beta/operator-token', ''])
    t.is(statSync(path(name)).mode & 0o077, 0, name)
})

test('init: one host has no etcd, and two need --no-strict', async (t) => {
  const one = setUp(t)
  await one.init({ hosts: ['alpha'] })
  t.like(one.settings('alpha/server.yaml'), { strict: true, 'min-in-sync': 1 })
  t.false(one.files().some((name) => name.includes('etcd')))

  const two = setUp(t)
  await t.throwsAsync(two.init({ hosts: ['alpha', 'beta'] }), { message: /dead peer from a broken link/ })
  t.false(existsSync(two.path()))
  await two.init({ hosts: ['alpha', 'beta'], strict: false })
  t.like(two.settings('beta/server.yaml'), { strict: false, clock: ['alpha:3779'], access: 'closed' })
  t.deepEqual(await two.init(), [])
})

test('init: a rerun changes only what it is asked to', async (t) => {
  const { init, contents, settings } = setUp(t)
  await init({ hosts })
  const first = contents()
  t.deepEqual(await init(), [])
  t.deepEqual(await init({ hosts: ['gamma', 'alpha', 'beta'] }), [])
  t.deepEqual(contents(), first)

  const added = await init({ hosts: ['delta', ...hosts] })
  t.deepEqual(
    added.filter((name) => !name.startsWith('delta/')),
    ['deploy'],
  )
  t.is(contents()['delta/secret'], first['alpha/secret'])
  t.deepEqual(settings('delta/server.yaml')['clock'], ['alpha:3779', 'beta:3779', 'gamma:3779'])

  const renewed = await init({}, true)
  t.is(renewed.length, 2 * (4 + 3))
  t.true(renewed.every((name) => /\/(server|etcd)\.(crt|key)$/.test(name)))
})

test('init: a rerun refuses what would harm the running cluster, and writes nothing', async (t) => {
  const { init, contents, path } = setUp(t)
  await init({ hosts })
  const refuses = async (flags: LayoutFlags, message: RegExp, renews = false): Promise<void> => {
    const before = contents()
    await t.throwsAsync(init(flags, renews), { message })
    t.deepEqual(contents(), before)
  }
  await refuses({ hosts: ['delta'] }, /alpha .* cannot be removed/)
  await refuses({ strict: false }, /cannot return to the available mode/)
  await refuses({ target: 'compose' }, /is for systemd/)
  await refuses({ hosts: [...hosts, 'secrets'] }, /uses the name secrets/)
  await refuses({ hosts: [...hosts, 'beta'] }, /beta twice/)
  await refuses({ hosts: [...hosts, 'localhost'] }, /cannot reach localhost/)
  await refuses({ proxy: ['10.0.0.5'] }, /needs --name/)

  appendFileSync(path('gamma/server.yaml'), 'max-rate: 7\n')
  t.deepEqual(await init(), [])
  await refuses({ name: 'jwp.example' }, /gamma.server.yaml has been edited/)

  rmSync(path('secrets/ca.key'))
  t.deepEqual(await init(), [])
  await refuses({}, /ca.key is missing/, true)
  rmSync(path('secrets/secret'))
  await refuses({}, /secret is missing/)
  rmSync(path('ca.crt'))
  await refuses({}, /ca.crt is missing/)
  rmSync(path('cluster.json'))
  await refuses({ hosts }, /is not a cluster's folder/)
})

test('init: settings.yaml reaches every server as it was meant, from any editor', async (t) => {
  const { init, path } = setUp(t)
  await init({ hosts, name: 'jwp.example' })
  const text =
    '\ufeffaccess: Open\r\nallow-host: a.example, b.example\r\nretention-age: 1h\r\nbalance: on\r\n'
  writeFileSync(path('settings.yaml'), Buffer.from(text, 'utf16le'))
  t.deepEqual(
    await init(),
    hosts.map((host) => `${host}/server.yaml`),
  )
  const given = readConfigFile(path('beta/server.yaml'), 'server')
  t.deepEqual(
    ['access', 'allow-host', 'retention-age', 'balance'].map((key) => given.get(key)!.value),
    ['open', ['jwp.example', 'a.example', 'b.example'], 3_600_000, true],
  )
  for (const [line, message] of [
    ['retention-ag: 1h', /line 1: unknown key/],
    ['retention-age: soon', /line 1: .*soon/],
    ['data: /srv', /line 1: data is set by jwp init/],
    ['min-in-sync: 4', /line 1: min-in-sync exceeds the number of hosts/],
    ['log-file: jwp.log', /line 1: log-file would be in .etc.jwp/],
  ] as const) {
    writeFileSync(path('settings.yaml'), line)
    await t.throwsAsync(init(), { message })
  }
})

test("init: the proxies' files name every host, and use the PROXY protocol only if the servers expect it", async (t) => {
  const { init, read, settings, path } = setUp(t)
  await init({ hosts: ['beta', 'alpha.lan', 'c', 'd'], name: 'mq.example' })
  const serversIn = (file: string) =>
    [...read(`proxy/${file}`).matchAll(/[ @]([\w.]+):3781/g)].map(([, host]) => host)
  t.deepEqual(serversIn('nginx.conf'), ['beta', 'alpha.lan', 'c', 'd'])
  t.deepEqual(serversIn('haproxy.cfg'), [...serversIn('nginx.conf'), ...serversIn('nginx.conf')])
  t.notRegex(read('proxy/haproxy.cfg') + read('proxy/nginx.conf'), /jwp\.example|send-proxy|10\.0\.0/)
  t.like(settings('c/server.yaml'), { balance: false, 'proxy-protocol-from': undefined })
  t.is(new X509Certificate(read('c/server.crt')).checkHost('mq.example'), 'mq.example')
  t.deepEqual(new X509Certificate(read('proxy/proxy.crt')).keyUsage, ['1.3.6.1.5.5.7.3.1'], 'serverAuth only')

  await init({ proxy: ['192.168.1.2', '192.168.1.3'] })
  t.regex(read('proxy/haproxy.cfg'), /source 192.168.1.3\n[^]*send-proxy-v2/)
  t.regex(read('proxy/nginx.conf'), /proxy_bind 192.168.1.2;/)
  t.like(settings('c/server.yaml'), {
    'trusted-address': '192.168.1.2',
    'proxy-protocol-from': '192.168.1.3',
  })

  // Stands for a public CA's certificate.
  writeFileSync(path('proxy/proxy.crt'), read('c/etcd.crt'))
  t.false((await init({}, true)).some((name) => name.startsWith('proxy/')))
})

test('init: a CA and a token that are supplied before the first run are used', async (t) => {
  const old = setUp(t)
  const { init, path, read } = setUp(t)
  await old.init({ hosts })
  mkdirSync(path('secrets'), { recursive: true })
  writeFileSync(path('ca.crt'), old.read('ca.crt'))
  writeFileSync(path('secrets/operator-token'), '\ufeffold-token\r\n', { mode: 0o600 })
  writeFileSync(path('secrets/ca.key'), old.read('secrets/etcd-ca.key'))
  await t.throwsAsync(init({ hosts }), { message: /not the key of the CA/ })
  writeFileSync(path('secrets/ca.key'), old.read('secrets/ca.key'))
  await init({ hosts })
  t.true(
    new X509Certificate(read('beta/server.crt')).verify(new X509Certificate(old.read('ca.crt')).publicKey),
  )
  t.is(read('beta/operator-token'), 'old-token\n')
})

test('init: a CA that another has signed is refused', async (t) => {
  const { init, path } = setUp(t)
  const root = await createAuthority('root')
  const { cert } = await issue(root, ['host'], false)
  mkdirSync(path())
  writeFileSync(path('ca.crt'), cert)
  await t.throwsAsync(init({ hosts }), { message: /not a CA's certificate/ })
  // Changing the signature of a root has the same effect as signing it with another key.
  const { raw } = new X509Certificate(root.cert)
  raw[raw.length - 1]! ^= 1
  writeFileSync(path('ca.crt'), new X509Certificate(raw).toString())
  await t.throwsAsync(init({ hosts }), { message: /intermediate CA/ })
})

test("init: git gets no secret from the folder, and no file of the user's in a host's folder", async (t) => {
  const { init, path } = setUp(t)
  await init({ hosts, name: 'jwp.example' })
  writeFileSync(path('alpha/privkey.pem'), 'key')
  const git = (...words: string[]): string => execFileSync('git', words, { cwd: path(), encoding: 'utf8' })
  git('init', '--quiet')
  t.is(git('ls-files', '--others', '--exclude-standard'), '.gitignore\nca.crt\ncluster.json\nsettings.yaml\n')
})

test('init: the command warns of settings that a host cannot follow, and follows a moved folder', async (t) => {
  const { home, path, init } = setUp(t)
  const file = join(home, 'contexts.json')
  const run = (folder: string) => runJwp(['init', folder], { environment: { JWP_CONTEXTS_FILE: file } })
  await init({ hosts })
  writeFileSync(path('settings.yaml'), 'min-in-sync: 3\nclient-ca: devices.crt\n')
  writeFileSync(path('alpha/devices.crt'), '')
  const { stderr } = await run(path())
  t.regex(stderr, /any one host stops all commits/)
  t.true(stderr.includes(`client-ca: ${path('beta/devices.crt')}, ${path('gamma/devices.crt')}`), stderr)

  const moved = join(home, 'elsewhere', 'prod')
  mkdirSync(join(home, 'elsewhere'))
  renameSync(path(), moved)
  await run(moved)
  const { contexts } = JSON.parse(readFileSync(file, 'utf8')) as { contexts: Record<string, object> }
  t.deepEqual(Object.keys(contexts), ['prod'])
  t.like(contexts['prod'], { 'tls-ca': join(moved, 'ca.crt') })
})

test('init: host lists are read as people type them, and nothing else gets into a script', (t) => {
  const { kind } = initOptions.hosts
  t.deepEqual(kind.read(' Alpha.LAN., beta\n10.0.0.3,'), ['alpha.lan', 'beta', '10.0.0.3'])
  for (const typed of ['', 'a:3781', '../a', '-a', "a';id", 'a_b', '10.0.0', '::1', 'ä', 'root@a'])
    t.throws(() => kind.read(typed), { message: /expected a DNS name/ }, typed)
  t.throws(() => initOptions.proxy.kind.read('fd00::5'), { message: /expected an IPv4 address/ })
})

test('init: the command saves a context, but replaces and selects none', async (t) => {
  const { home, path } = setUp(t)
  const file = join(home, 'contexts.json')
  writeFileSync(file, JSON.stringify({ contexts: { prod: { rh: 'elsewhere' } } }))
  const init = (...flags: string[]) =>
    runJwp(['init', path(), ...flags], { environment: { JWP_CONTEXTS_FILE: file } })
  t.regex((await init('--hosts', 'alpha,beta', '--no-strict')).stdout, /context use prod-2\n.*deploy\n$/)
  t.regex((await init()).stdout, /^\S+ is up to date\n$/)
  t.deepEqual(JSON.parse(readFileSync(file, 'utf8')), {
    contexts: {
      prod: { rh: 'elsewhere' },
      'prod-2': {
        rh: 'alpha',
        rp: 3781,
        'tls-ca': path('ca.crt'),
        'operator-token-file': path('secrets/operator-token'),
      },
    },
  })
})
