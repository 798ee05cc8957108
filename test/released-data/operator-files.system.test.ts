/**
 * Configuration, ACL and policy files of each release keep their meaning. The release shipped or documented
 * `server.yaml` and `clock.yaml`, exported `acl.yaml` and `retention.yaml`, and accepted `value-types.yaml`,
 * `replicated-clock.yaml` and `limits.txt`. Its `jwp context` wrote `contexts.json`.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { RealCluster } from '../support/real-cluster.js'
import { fixtures } from './fixture.js'
import type { Operate } from './level-3.js'
import { settingsOf } from './settings.js'

const fileOf = (name: string, release = 'fde71e2d'): string =>
  join(fixtures, `operator-files-${release}`, name)

async function operatorOfNewServer(t: ExecutionContext): Promise<Operate> {
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a')
  return async (...argv) => {
    const command = cluster.start(argv[0]!, 0, [...argv, '-rp', String(port)])
    t.is(await command.ended, 0, command.printed())
    return command.printed()
  }
}

test('the configuration files of release fde71e2d give the same settings', async (t) => {
  t.deepEqual(await settingsOf(t, 'clock', fileOf('clock.yaml')), { lp: '3779', data: '/var/lib/jwp-clock' })
  t.deepEqual(await settingsOf(t, fileOf('server.yaml')), {
    lp: '3781',
    lh: 'alpha',
    peers: 'alpha:3781,beta:3781,gamma:3781',
    clock: 'alpha:3779',
    data: '/var/lib/jwp-server',
  })
  t.like(await settingsOf(t, fileOf('value-types.yaml')), {
    anonymous: 'deny',
    'retention-age': '1h',
    'retention-bytes': '64MiB',
    'max-rate': '100',
    strict: 'true',
    'allow-host': 'a.lan,b.lan',
  })
})

test('the ACL and policy files of release fde71e2d give the same rules', async (t) => {
  const jwp = await operatorOfNewServer(t)
  await jwp('access', 'apply', fileOf('acl.yaml'))
  t.deepEqual((await jwp('access', 'list')).trim().split('\n').sort(), [
    'allow publish dev/{user}/# --who users',
    'allow subscribe $sys/clients --who user:ops',
    'allow subscribe raw/{user} --who user:zoë --literal',
    'deny group billing --who everyone',
    'deny publish news/# --who anonymous',
  ])
  await jwp('retention', 'apply', fileOf('retention.yaml'))
  const policies = await jwp('retention', 'list')
  t.regex(policies, /^chat\/# +30d +10000 +2GiB$/m)
  t.regex(policies, /^chat\/typing +10s +- +-$/m)
})

test('the configuration and limits files of release 806bf182 give the same settings', async (t) => {
  t.deepEqual(await settingsOf(t, 'clock', fileOf('clock.yaml', '806bf182')), {
    lp: '3779',
    data: '/var/lib/jwp-clock',
  })
  t.deepEqual(await settingsOf(t, fileOf('server.yaml', '806bf182')), {
    lp: '3781',
    lh: 'alpha',
    peers: 'alpha:3781,beta:3781,gamma:3781',
    clock: 'alpha:3779',
    data: '/var/lib/jwp-server',
  })
  t.like(await settingsOf(t, fileOf('value-types.yaml', '806bf182')), {
    anonymous: 'deny',
    'max-rate': '50',
    'max-clients': 'unlimited',
    'mqtt-max-packet': '16MiB',
    'mqtt-quiet-denials': 'true',
    'allow-origin': 'capacitor://localhost,https://app.example',
  })
})

test('the ACL and policy files of release 806bf182 give the same rules', async (t) => {
  const jwp = await operatorOfNewServer(t)
  await jwp('access', 'apply', fileOf('acl.yaml', '806bf182'))
  t.deepEqual((await jwp('access', 'list')).trim().split('\n').sort(), [
    'allow subscribe dev/{user}/# --who user:lamp',
    'deny group billing --who everyone',
    'deny publish news/# --who user:Doe, Jane',
  ])
  await jwp('retention', 'apply', fileOf('retention.yaml', '806bf182'))
  const policies = await jwp('retention', 'list')
  t.regex(policies, /^chat\/# +30d +10000 +2GiB$/m)
  t.regex(policies, /^chat\/typing +10s +- +-$/m)
})

test('the contexts file of release 806bf182 leads operators and clients to their cluster', async (t) => {
  const cluster = new RealCluster(t)
  const { folder } = cluster
  writeFileSync(join(folder, 'operator-token'), 'the token of the operators', { mode: 0o600 })
  writeFileSync(join(folder, 'password'), 'correct horse', { mode: 0o600 })
  const { port } = await cluster.startServer('a', undefined, [
    '--operator-token-file',
    join(folder, 'operator-token'),
  ])
  const file = join(folder, 'contexts.json')
  const released = readFileSync(fileOf('contexts.json', '806bf182'), 'utf8')
  writeFileSync(file, released.replaceAll('/home/ann/jwp', folder).replace('3782', String(port)))
  const jwp = async (...argv: string[]): Promise<string> => {
    const environment = {
      JWP_CONTEXTS_FILE: file,
      JWP_CONTEXT: '',
      JWP_RUNTIME_DIR: join(folder, 'elsewhere'),
    }
    const command = cluster.start(argv[0]!, 0, argv, environment)
    t.is(await command.ended, 0, command.printed())
    return command.printed().replaceAll(folder, '~')
  }
  t.deepEqual((await jwp('context', 'list')).trimEnd().split('\n').slice(1), [
    '  prod     jwp.example:3780 --tls-ca ~/ca.crt --operator-token-file ~/operator-token --as ann',
    `* staging  localhost:${port} --operator-token-file ~/operator-token -u zoë --secret-file ~/password`,
    '  public   jwp.example:443 --tls --token-file ~/password',
  ])
  t.regex(await jwp('users', 'add', 'zoë', '--new-secret', 'correct horse'), /^using the context staging$/m)
  await jwp('pub', 'lamp', '{"is":"on"}', '--retain')
  t.regex(await jwp('get', 'lamp', '--json'), /zoë/)
})

test('the configuration files of release 1e06946f give the same settings', async (t) => {
  t.deepEqual(await settingsOf(t, 'clock', fileOf('clock.yaml', '1e06946f')), { data: '/var/lib/jwp-clock' })
  t.deepEqual(await settingsOf(t, 'clock', fileOf('replicated-clock.yaml', '1e06946f')), {
    lp: '3779',
    lh: '10.0.0.1',
    advertise: 'alpha.lan:3779',
    peers: 'http://etcd1.lan:2379,http://etcd2.lan:2379',
    lease: '2s',
  })
  t.deepEqual(await settingsOf(t, fileOf('server.yaml', '1e06946f')), {
    lp: '3781',
    lh: 'alpha',
    peers: 'alpha:3781,beta:3781,gamma:3781',
    clock: 'alpha:3779',
    data: '/var/lib/jwp-server',
  })
})

test('the ACL and policy files of release 1e06946f give the same rules', async (t) => {
  const jwp = await operatorOfNewServer(t)
  await jwp('access', 'apply', fileOf('acl.yaml', '1e06946f'))
  t.deepEqual((await jwp('access', 'list')).trim().split('\n').sort(), [
    'allow group workers --who user:backend',
    'allow publish dev/{user}/# --who users',
    'deny subscribe admin/# --who anonymous',
  ])
  await jwp('retention', 'apply', fileOf('retention.yaml', '1e06946f'))
  const policies = await jwp('retention', 'list')
  t.regex(policies, /^dev\/\+\/state +- +100 +-$/m)
  t.regex(policies, /^orders\/# +7d +- +1GiB$/m)
})

test('the contexts that "jwp init" of release 1e06946f saved are listed unchanged', async (t) => {
  const environment = { JWP_CONTEXTS_FILE: fileOf('contexts.json', '1e06946f'), JWP_CONTEXT: '' }
  const command = new RealCluster(t).start('context', 0, ['context', 'list'], environment)
  t.is(await command.ended, 0, command.printed())
  t.deepEqual(command.printed().replaceAll('/home/ann/jwp/', '').trimEnd().split('\n').slice(1), [
    '* systemd     jwp.example:3780 --tls-ca systemd/ca.crt --operator-token-file systemd/secrets/operator-token',
    '  compose     alpha:3781 --tls-ca compose/ca.crt --operator-token-file compose/secrets/operator-token',
    '  kubernetes  localhost:3781 --tls-ca kubernetes/ca.crt --operator-token-file kubernetes/secrets/operator-token',
  ])
})
