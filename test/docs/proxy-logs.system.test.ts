/** No shipped configuration of nginx logs the `access_token` of a request, and neither does a server. */
import { readFileSync, writeFileSync } from 'node:fs'
import { get } from 'node:https'
import { join } from 'node:path'
import { eventually, freePort } from '@jwp/transport'
import test from 'ava'
import { TestAuthority } from '#certificates'
import { RealCluster } from '../support/real-cluster.js'
import { readPage } from '../support/walkthrough.js'

const token = 'a-token-that-no-log-may-have'

for (const file of ['deploy/proxy/nginx.conf', 'docs/operate/by-hand.md'])
  test.serial(`the nginx of ${file} logs requests and failures without their credentials`, async (t) => {
    const cluster = new RealCluster(t)
    const { folder } = cluster
    const authority = new TestAuthority()
    t.teardown(() => authority.end())
    const { cert, key, ca } = authority.issue()
    const server = await cluster.startServer('a')
    const port = await freePort()
    const accessLog = join(folder, 'access.log')
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
    const http = /^http \{$[^]*?^\}$/m
      .exec(readPage(file))![0]
      .replace(
        'http {',
        `http { ${temporary.map((name) => `${name}_temp_path ${folder}/${name};`).join(' ')}`,
      )
      .replace('/var/log/nginx/access.log', accessLog)
      .replace('https://jwp', 'http://jwp')
      .replaceAll(/(alpha|beta|gamma):3781/g, `127.0.0.1:${server.port}`)
      .replace('listen 443', `listen 127.0.0.1:${port}`)
      .replace(/(?<=ssl_certificate ).*/, `${cert};`)
      .replace(/(?<=ssl_certificate_key ).*/, `${key};`)
      .replace('/etc/jwp/ca.crt', ca)
    const config = join(folder, 'nginx.conf')
    writeFileSync(
      config,
      `daemon off; master_process off; pid ${config}.pid; error_log stderr; events {}\n${http}`,
    )
    const nginx = cluster.startCommand('nginx', port, ['nginx', '-e', 'stderr', '-c', config], {
      PATH: `${process.env['PATH']}:/usr/sbin`,
    })
    const status = (): Promise<number | undefined> =>
      new Promise((resolve) => {
        const path = `/events?topic=a&access_token=${token}`
        const headers = { referer: `https://localhost/?access_token=${token}` }
        get({ host: '127.0.0.1', port, path, headers, ca: readFileSync(ca), agent: false }, (response) =>
          resolve(response.resume().statusCode),
        ).on('error', () => resolve(undefined))
      })
    t.is(await eventually('nginx answers', status), 401)
    await cluster.kill('a')
    t.is(await status(), 502)
    const logged = await eventually('both requests are logged', () => {
      const text = readFileSync(accessLog, 'utf8')
      return /"GET \/events" 401[^]*"GET \/events" 502/.test(text) && text
    })
    nginx.child.kill()
    await nginx.ended
    for (const log of [logged, nginx.printed(), server.printed()]) t.false(log.includes(token), log)
  })
