/** A secret on a read-only mount, as Kubernetes provides it. The mount exists only in the command's own namespace. */
import test from 'ava'
import { fileURLToPath } from 'node:url'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { RealCluster } from '../support/real-cluster.js'

const jwp = fileURLToPath(new URL('../../../packages/cli/bin/jwp.js', import.meta.url))

test('a secret with mode 0644 on a read-only mount is refused with advice that works there', async (t) => {
  const cluster = new RealCluster(t)
  const volume = join(cluster.folder, 'volume')
  mkdirSync(volume)
  const check = async (mode: string): Promise<string> => {
    const script = `mount -t tmpfs none "$0"; echo s > "$0/s"; chmod ${mode} "$0/s"; mount -o remount,bind,ro "$0"; exec "$@"`
    const command = cluster.startCommand('check', 0, [
      ...['unshare', '--mount', 'sh', '-ec', script, volume],
      ...[process.execPath, jwp, 'config', 'check', '-lp', '1', '--secret-file', join(volume, 's')],
    ])
    return `${await command.ended} ${command.printed()}`
  }
  const refusal = await check('0644')
  t.regex(refusal, /^2 .*\(mode 644\).*read-only mount.*defaultMode: 0440.*fsGroup/s)
  t.notRegex(refusal, /chmod/)
  t.regex(await check('0440'), /^0 /)
})
