/**
 * The folders that `jwp init` of release 1e06946f wrote keep working. They are the output of these commands:
 *
 *     jwp init systemd --hosts alpha,beta,gamma --name jwp.example --proxy 10.0.0.8,10.0.0.9
 *     jwp init compose --for compose --hosts alpha,beta,gamma --no-strict
 *     jwp init kubernetes --for kubernetes --hosts alpha
 */
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { createConnection } from 'node:net'
import { join } from 'node:path'
import { connect } from '@jwp/client'
import { eventually, freePort } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { ask } from '../support/ask-http.js'
import { RealCluster } from '../support/real-cluster.js'
import { fixtures } from './fixture.js'
import { settingsOf } from './settings.js'

class InitFolder {
  readonly cluster: RealCluster
  readonly path: string

  constructor(
    private readonly t: ExecutionContext,
    target: string,
  ) {
    this.cluster = new RealCluster(t)
    this.path = join(this.cluster.folder, target)
    const archive = join(fixtures, 'init-1e06946f', `${target}.tar.gz`)
    execFileSync('tar', ['-xzf', archive, '--no-same-owner', '-C', this.cluster.folder])
  }

  /** The paths and contents of the matching files. */
  read(...patterns: string[]): Record<string, string> {
    const paths = globSync(patterns, { cwd: this.path }).map((file) => join(this.path, file))
    return Object.fromEntries(paths.map((path) => [path, readFileSync(path, 'utf8')]))
  }

  async rerun(...flags: string[]): Promise<void> {
    const command = this.cluster.start('init', 0, ['init', this.path, ...flags], {
      JWP_CONTEXTS_FILE: join(this.cluster.folder, 'contexts.json'),
    })
    this.t.is(await command.ended, 0, command.printed())
  }

  /** Replaces the hosts' certificates, which last only a year, and keeps the release's configuration files. */
  async renew(): Promise<void> {
    const released = this.read('*/*.yaml')
    await this.rerun('--renew')
    for (const [path, text] of Object.entries(released)) writeFileSync(path, text)
  }
}

for (const [target, servers, clocks] of [
  ['systemd', 3, 3],
  ['compose', 3, 1],
  ['kubernetes', 1, 1],
] as const) {
  test(`the configuration files for ${target} are valid, and keep the cluster closed`, async (t) => {
    const folder = new InitFolder(t, target)
    await folder.renew()
    const serverFiles = Object.keys(folder.read('*/server.yaml'))
    const clockFiles = Object.keys(folder.read('*/clock*.yaml'))
    t.deepEqual([serverFiles.length, clockFiles.length], [servers, clocks])
    for (const file of serverFiles)
      t.like(await settingsOf(t, file), { anonymous: 'deny', registration: 'closed', access: 'closed' })
    for (const file of clockFiles) t.like(await settingsOf(t, 'clock', file), { lp: '3779' })
  })

  test(`a rerun keeps the layout, secrets and certificates of the folder for ${target}`, async (t) => {
    const folder = new InitFolder(t, target)
    const kept = (): object => ({
      files: folder.read('**/*.{crt,key}', '*/{secret,operator-token,http-token}', 'settings.yaml'),
      layout: (JSON.parse(readFileSync(join(folder.path, 'cluster.json'), 'utf8')) as { layout: object })
        .layout,
    })
    const before = kept()
    await folder.rerun()
    t.deepEqual(kept(), before)
  })
}

for (const [target, file, flags] of [
  ['systemd', 'alpha/clock.yaml', ['--peers', 'https://localhost:1']],
  ['compose', 'alpha/clock.yaml', []],
  ['kubernetes', 'kubernetes/clock-jwp-clocks-0.yaml', []],
] as const)
  test(`the clock for ${target} listens on all interfaces`, async (t) => {
    const { cluster, path } = new InitFolder(t, target)
    const port = await freePort()
    const store = flags.length > 0 ? flags : ['--data', join(cluster.folder, 'clock')]
    const clock = cluster.start('clock', port, [
      'clock',
      '--config',
      join(path, file),
      '-lp',
      String(port),
      ...store,
    ])
    await eventually('the clock listens', () => clock.printed().includes('listening on port'))
    // A port on 127.0.0.1 does not answer at this address.
    const socket = createConnection(port, '127.0.0.2')
    t.teardown(() => socket.destroy())
    await t.notThrowsAsync(once(socket, 'connect'))
  })

test("a strict server and its clock run from the release's files, and refuse an anonymous client", async (t) => {
  const folder = new InitFolder(t, 'kubernetes')
  await folder.renew()
  const { cluster } = folder
  const fileOf = (name: string): string => join(folder.path, 'kubernetes', name)
  const clockPort = await freePort()
  const port = await freePort()
  cluster.start('clock', clockPort, [
    ...['clock', '--config', fileOf('clock-jwp-clocks-0.yaml')],
    ...['-lp', String(clockPort), '--data', join(cluster.folder, 'clock')],
  ])
  cluster.start('server', port, [
    ...['server', '--config', fileOf('server.yaml')],
    ...['-lp', String(port), '--data', join(cluster.folder, 'server')],
    ...['--peers', `localhost:${port}`, '--clock', `localhost:${clockPort}`],
  ])
  const ca = readFileSync(fileOf('ca.crt'), 'utf8')
  await eventually('the server commits', async () => (await ask({ port, path: '/healthz', tls: true }))?.ok)
  await t.throwsAsync(connect({ servers: [`localhost:${port}`], tls: { ca } }), { message: /anonymous/ })
})
