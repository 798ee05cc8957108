/** A server survives failures of its log output: a full disk or a closed pipe. */
import { eventually, freePort } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { spawn, type ChildProcess } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { RealCluster } from '../support/real-cluster.js'

const jwp = fileURLToPath(new URL('../../../packages/cli/bin/jwp.js', import.meta.url))
const full = '/dev/full'

for (const [command, role] of [
  ['server', 'root'],
  ['clock', 'clock'],
] as const) {
  test(`jwp ${command} keeps running when the disk of its log output is full`, async (t) => {
    const port = await freePort()
    const log = openSync(full, 'w')
    t.teardown(() => {
      closeSync(log)
    })
    start(t, command, port, log)
    t.is(await roleAt(port), role)
  })

  test(`jwp ${command} keeps running when the pipe of its log output is closed`, async (t) => {
    const port = await freePort()
    const child = start(t, command, port, 'pipe')
    child.stderr!.destroy()
    t.is(await roleAt(port), role)
  })
}

function start(t: ExecutionContext, command: string, port: number, stderr: number | 'pipe'): ChildProcess {
  const cluster = new RealCluster(t)
  const more =
    command === 'clock' ? ['--file', join(cluster.folder, 'clock.json')] : ['--clock', 'localhost:1']
  const child = spawn(process.execPath, [jwp, command, '-lp', String(port), ...more], {
    stdio: ['ignore', 'ignore', stderr],
    env: { ...process.env, JWP_RUNTIME_DIR: cluster.folder },
  })
  t.teardown(() => child.kill('SIGKILL'))
  return child
}

/** Waits for the process to report its final role. By then it has written some log lines. */
function roleAt(port: number): Promise<string> {
  return eventually('it answers', async () => {
    try {
      const { role } = (await (await fetch(`http://127.0.0.1:${port}/status`)).json()) as { role: string }
      return role === 'orphan' ? undefined : role
    } catch {
      return undefined
    }
  })
}
