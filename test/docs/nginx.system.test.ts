/** "Behind nginx" of "Configuring by hand": its settings, its nginx.conf and its commands, all on this machine. */
import { copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually, freePort } from '@jwp/transport'
import test from 'ava'
import { TestAuthority } from '#certificates'
import { ask } from '../support/ask-http.js'
import { blocksOf, readPage, stepsOf, untilPrinted, Walkthrough } from '../support/walkthrough.js'

const [section = ''] = /^## Behind nginx$[^]*/m.exec(readPage('docs/operate/by-hand.md')) ?? []
const config = blocksOf(section, 'text')[0]![1]!
/** The guide's YAML settings converted to flags, because `jwp up` takes no configuration file. */
const flags = blocksOf(section, 'yaml')[0]![1]!
  .replace(/^(.*): false$/gm, '--no-$1')
  .replace(/^(.*): /gm, '--$1 ')
  .replaceAll('\n', ' ')

/** Only addresses and paths change: the servers are on loopback, and nginx writes to its own folder. */
function localConfig(folder: string, httpsPort: number): string {
  const files = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${folder}/${name};`,
  )
  return `daemon off; pid ${folder}/nginx.pid;\n${config}`
    .replace('http {', `http { ${files.join(' ')}`)
    .replace('/var/log/nginx', folder)
    .replaceAll(/(alpha|beta|gamma):3781/g, (_, host: string) => {
      return `127.0.0.1:${3781 + ['alpha', 'beta', 'gamma'].indexOf(host)}`
    })
    .replace('listen 443', `listen 127.0.0.1:${httpsPort}`)
    .replace('listen 3780', 'listen 127.0.0.1:3780')
    .replaceAll('/etc/ssl', folder)
}

test('three servers behind nginx serve HTTP, SSE, WebSocket and TCP over TLS, to users with a password', async (t) => {
  const reader = await Walkthrough.start(t)
  const authority = new TestAuthority()
  t.teardown(() => authority.end())
  const { cert, key, ca } = authority.issue({ names: 'DNS:jwp.example,DNS:localhost' })
  copyFileSync(cert, join(reader.folder, 'jwp.example.crt'))
  copyFileSync(key, join(reader.folder, 'jwp.example.key'))
  const httpsPort = await freePort()
  Object.assign(reader.environment, {
    NODE_EXTRA_CA_CERTS: ca,
    JWP_OPERATOR_TOKEN: 'another-long-random-text',
  })
  const run = (command: string, ...expected: string[]): ReturnType<typeof reader.run> =>
    reader.run({
      command: command
        .replace(/^curl/, `curl -sS --noproxy '*' --cacert ${ca} --connect-to ::127.0.0.1:${httpsPort}`)
        .replace('-rh jwp.example', '-rh localhost'),
      expected,
    })

  await run(`jwp up --servers 3 ${flags.trim().replaceAll('10.0.0.5', '127.0.0.1')}`)
  reader.save('nginx.conf', localConfig(reader.folder, httpsPort))
  const nginx = 'PATH=$PATH:/usr/sbin nginx -c "$PWD/nginx.conf" -e stderr'
  await run(`${nginx} -t`)
  reader.open(nginx)
  await eventually('nginx answers', () => ask({ port: httpsPort, path: '/healthz', tls: true }))

  const [register, allowPublish, allowSubscribe, publish, events, subscribe, ...operator] = stepsOf(
    section,
  ).map(({ command }) => command)
  const registered = await run(register!)
  reader.environment['JWP_CLIENT_SECRET'] = /password for ann: (\S+)/.exec(registered.printed())![1]!
  await run(allowPublish!)
  await run(allowSubscribe!)
  await run(publish!, '"index"')
  const stream = await run(events!, '"text":"hi"')
  await run(subscribe!, 'hi')
  await run(publish!.replace('hi', 'live'), '"index"')
  await untilPrinted(stream, '"text":"live"')

  const [addContext, tree, dashboard] = operator
  await run('umask 077; echo "$JWP_OPERATOR_TOKEN" > operator-token')
  await run(addContext!)
  await run(tree!, '3 servers')
  await run(dashboard!, 'https://jwp.example/tree#code=')

  const status = async (request: string): Promise<string> =>
    (await run(`curl -o /dev/null -w '%{http_code}' ${request}`)).printed()
  const target = "--json '{}' 'https://jwp.example/publish?topic=team/red'"
  t.is(await status(target), '401')
  t.is(await status(`-u ann:wrong ${target}`), '401')
  t.regex(await status('https://jwp.example/status'), /^40[13]$/)

  reader.save(
    'page.mjs',
    `import WebSocket from 'ws'
    const headers = { host: 'jwp.example', origin: 'https://jwp.example' }
    const socket = new WebSocket('wss://localhost:${httpsPort}/', { headers })
    const login = { command: 'LOGIN', username: 'ann', secret: process.env.JWP_CLIENT_SECRET }
    socket.on('open', () => socket.send(JSON.stringify(login)))
    socket.on('message', (line) => console.log(String(line)))`,
  )
  await run('node page.mjs', 'LOGIN_SUCCESS')
})

test("nginx outwaits a server's pings and its login queue, but ends a dead host's event streams soon", (t) => {
  for (const text of [section, readPage('deploy/proxy/nginx.conf')]) {
    const seconds = Number(/proxy_read_timeout (\d+)s;/.exec(text)?.[1])
    t.true(seconds > 60 && seconds <= 90, String(seconds))
  }
})
