/** The units of deploy/systemd under systemd itself, with their sandbox. `.ci/full` repeats this on every Node. */
import { chownSync, readFileSync } from 'node:fs'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { TestAuthority } from '#certificates'
import { jwpGroup, SystemdMachine, units } from '../support/systemd/machine.js'

/** A machine for a cluster of one server, alpha. */
function machineFor(t: ExecutionContext, flags = ''): SystemdMachine {
  const machine = new SystemdMachine(t)
  const secrets = 'JWP_SECRET=a-long-random-text\nJWP_OPERATOR_TOKEN=another-long-random-text\n'
  machine.write('jwp/server.env', `${secrets}JWP_FLAGS=--peers alpha:3781 ${flags}\n`, 0o600)
  if (flags !== '') machine.write('jwp/clock.env', `JWP_FLAGS=${flags}\n`, 0o600)
  return machine
}

async function untilHealthy(machine: SystemdMachine, scheme = 'http', ...flags: string[]): Promise<void> {
  for (const port of [3779, 3781]) {
    const ask = (): Promise<string> =>
      machine.run('curl', '-fs', ...flags, `${scheme}://alpha:${port}/healthz`)
    await eventually(`port ${port} is healthy`, () => ask().catch(() => false), undefined, 200)
  }
}

test('the clock and the server do their work without a system call that their units deny', async (t) => {
  const authority = new TestAuthority()
  t.teardown(() => authority.end())
  const ca = ['--tls-ca', '/etc/jwp/ca.crt']
  const tls = [...ca, '--tls-cert', '/etc/jwp/server.crt', '--tls-key', '/etc/jwp/server.key']
  const machine = machineFor(t, tls.join(' '))
  const { cert, key } = authority.issue({ days: 30, names: 'DNS:alpha' })
  machine.write('jwp/ca.crt', readFileSync(authority.ca))
  machine.write('jwp/server.crt', readFileSync(cert))
  chownSync(machine.write('jwp/server.key', readFileSync(key), 0o640), 0, jwpGroup)
  // As the guide says for TLS. Without the error number, a denied call kills the process instead of going unnoticed.
  for (const unit of units)
    machine.override(unit, 'test', 'SupplementaryGroups=jwp', 'SystemCallErrorNumber=')
  await machine.boot()
  const curl = ['--cacert', '/etc/jwp/ca.crt']
  const server = ['-rh', 'alpha', '-rp', '3781']
  const operate = (...argv: string[]): Promise<string> =>
    machine.run('jwp', ...argv, ...server, ...tls, '--operator-token', 'another-long-random-text')
  const asAnn = (...argv: string[]): Promise<string> =>
    machine.run('jwp', ...argv, ...server, ...ca, '-u', 'ann', '-s', 'her-password')

  await machine.run('systemctl', 'start', ...units)
  await untilHealthy(machine, 'https', ...curl)
  await operate('users', 'add', 'ann', '--new-secret', 'her-password')
  await asAnn('pub', 'lamp', 'on', '--retain')
  await operate('backup', '/tmp/first.jwp')
  for (const port of [3779, 3781])
    t.regex(
      await machine.run('curl', '-fs', ...curl, `https://127.0.0.1:${port}/metrics`, '-k'),
      /^process_open_fds \d/m,
    )
  await machine.run('systemctl', 'reload', ...units)
  for (const unit of units) await machine.untilLogged(unit, /SIGHUP|reload/i)
  for (const unit of units) t.is(await machine.property(unit, 'NRestarts'), '0', unit)

  await machine.run('systemctl', 'stop', ...units)
  for (const unit of units) t.is(await machine.property(unit, 'Result'), 'success', unit)
  await machine.run('systemctl', 'start', ...units)
  await untilHealthy(machine, 'https', ...curl)
  t.regex(await asAnn('get', 'lamp'), /\bon\b/)
  const pid = await machine.property('jwp-server', 'MainPID')
  t.regex(await machine.run('cat', `/proc/${pid}/status`), /^Seccomp:\t2$/m)
  t.is(await machine.run(`/proc/${pid}/exe`, '--version'), `${process.version}\n`)
})

test('the units keep restarting until the cause of their failures has passed', async (t) => {
  const machine = machineFor(t)
  await machine.boot()
  // Fails at once, so that even a busy machine reaches systemd's default limit of five starts in 10 s.
  await machine.run('sh', '-c', 'cd /usr/local/bin; mv jwp real; ln -s /bin/false jwp')
  await machine.run('systemctl', 'start', ...units)
  for (const unit of units) {
    const restarts = async (): Promise<number> => Number(await machine.property(unit, 'NRestarts'))
    await eventually(`${unit} has restarted 7 times`, async () => (await restarts()) >= 7, undefined, 500)
  }
  await machine.run('mv', '/usr/local/bin/real', '/usr/local/bin/jwp')
  await untilHealthy(machine)
  t.pass()
})

test('a reload that comes before the signal handlers does not leave a unit stopped', async (t) => {
  const machine = machineFor(t)
  await machine.boot()
  // Stands for the time in which Node starts.
  await machine.run(
    'sh',
    '-c',
    'cd /usr/local/bin; mv jwp real; printf "#!/bin/sh\\necho starting; exec sleep 600" >jwp; chmod 755 jwp',
  )
  await machine.run('systemctl', 'start', ...units)
  for (const unit of units) await machine.untilLogged(unit, /starting/)
  await machine.run('mv', '/usr/local/bin/real', '/usr/local/bin/jwp')
  await machine.start('systemctl', 'reload', ...units).ended
  await untilHealthy(machine)
  for (const unit of units) t.is(await machine.property(unit, 'NRestarts'), '1', unit)
})

test('an invalid configuration is reported once, without restarts', async (t) => {
  const machine = machineFor(t, '--no-such-flag')
  await machine.boot()
  await machine.run('systemctl', 'start', ...units)
  for (const unit of units) {
    await eventually(
      `${unit} has failed`,
      async () => (await machine.property(unit, 'ActiveState')) === 'failed',
    )
    t.is(await machine.property(unit, 'NRestarts'), '0', unit)
    t.regex(machine.log(unit), /no-such-flag/)
  }
})
