/**
 * Configuration, ACL and policy files of each release keep their meaning. The release shipped `server.yaml` and
 * `clock.yaml`, exported `acl.yaml` and `retention.yaml`, and accepted `value-types.yaml`.
 */
import { join } from 'node:path'
import test from 'ava'
import { RealCluster } from '../support/real-cluster.js'
import { fixtures } from './fixture.js'

const fileOf = (name: string): string => join(fixtures, 'operator-files-fde71e2d', name)

test('the configuration files of release fde71e2d give the same settings', async (t) => {
  const cluster = new RealCluster(t)
  const settingsOf = async (...argv: string[]): Promise<object> => {
    const command = cluster.start('check', 0, ['config', 'check', ...argv, '--json'], {
      JWP_SECRET: 'a secret of the cluster',
    })
    t.is(await command.ended, 0, command.printed())
    const { settings } = JSON.parse(command.printed()) as {
      settings: { key: string; value: string; source: string }[]
    }
    return Object.fromEntries(
      settings.filter(({ source }) => source === 'file').map(({ key, value }) => [key, value]),
    )
  }
  t.deepEqual(await settingsOf('clock', fileOf('clock.yaml')), { lp: '3779', data: '/var/lib/jwp-clock' })
  t.deepEqual(await settingsOf(fileOf('server.yaml')), {
    lp: '3781',
    lh: 'alpha',
    peers: 'alpha:3781,beta:3781,gamma:3781',
    clock: 'alpha:3779',
    data: '/var/lib/jwp-server',
  })
  t.like(await settingsOf(fileOf('value-types.yaml')), {
    anonymous: 'deny',
    'retention-age': '1h',
    'retention-bytes': '64MiB',
    'max-rate': '100',
    strict: 'true',
    'allow-host': 'a.lan,b.lan',
  })
})

test('the ACL and policy files of release fde71e2d give the same rules', async (t) => {
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a')
  const jwp = async (...argv: string[]): Promise<string> => {
    const command = cluster.start(argv[0]!, 0, [...argv, '-rp', String(port)])
    t.is(await command.ended, 0, command.printed())
    return command.printed()
  }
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
