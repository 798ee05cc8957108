/** The provider for files of `mosquitto_passwd`, at a real server. */
import { execFile } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import test from 'ava'
import { RawMqtt } from '../support/raw-mqtt.js'
import { RealCluster } from '../support/real-cluster.js'

const run = promisify(execFile)
const example = fileURLToPath(new URL('../../../examples/mosquitto/passwd.mjs', import.meta.url))

test('users with either Mosquitto hash format can log in, however the password file is saved, and edits apply at once', async (t) => {
  const cluster = new RealCluster(t)
  const file = join(cluster.folder, 'passwd')
  await run('mosquitto_passwd', ['-c', '-b', file, 'ann', 'pä:ss word'])
  await run('mosquitto_passwd', ['-H', 'sha512', '-b', file, 'bob', 'old'])
  const text = readFileSync(file, 'utf8')
  t.regex(text, /^ann:\$7\$.*\nbob:\$6\$/)
  const command = `"${process.execPath}" "${example}" "${file}"`
  const a = await cluster.startServer('a', undefined, ['--auth-command', command, '--auth-cache', '0'])
  const logIn = async (username: string, password: string) =>
    (await new RawMqtt(t, a.port, 4).connect({ username, password: Buffer.from(password) })).returnCode

  for (const saved of [
    text,
    `\ufeff${text.replaceAll('\n', '\r\n')}`,
    `# Devices\n\n${text.replaceAll(':', ' : ')}eve:plain\n#cy:${text.split('\nbob:')[1]}`,
    Buffer.from(`\ufeff${text.trimEnd()}`, 'utf16le'),
  ]) {
    writeFileSync(file, saved)
    t.deepEqual([await logIn('ann', 'pä:ss word'), await logIn('bob', 'old')], [0, 0])
    for (const [name, password] of [
      ['ann', 'old'],
      ['bob', 'x'],
      ['eve', 'plain'],
      ['#cy', 'old'],
    ] as const)
      t.is(await logIn(name, password), 4)
  }
  t.regex(a.printed(), /passwd:5: ignored/)

  writeFileSync(file, text)
  await run('mosquitto_passwd', ['-b', file, 'bob', 'new'])
  t.deepEqual([await logIn('bob', 'old'), await logIn('bob', 'new')], [4, 0])
  rmSync(file)
  // A failed provider is a temporary condition, so the client gets no refusal and reconnects.
  await t.throwsAsync(logIn('bob', 'new'), { message: /closed before connack/ })
})
