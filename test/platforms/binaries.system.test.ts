/** Every native addon that JWP needs has a binary for each supported system. */
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import test from 'ava'

const root = fileURLToPath(new URL('../../../', import.meta.url))
const lockBinary = (host: string): string =>
  `${root}node_modules/fs-native-extensions/prebuilds/${host}/fs-native-extensions.node`

test("musl's dynamic linker resolves all that the Linux binary for file locks needs from libc", (t) => {
  const { stdout, stderr } = spawnSync('musl-ldd', [lockBinary(`linux-${process.arch}`)], {
    encoding: 'utf8',
  })
  t.regex(stdout, /libc\.so\.6 => .*musl/)
  const isFromNode = (line: string): boolean => /: (napi|uv)_\w+: symbol not found$/.test(line)
  t.deepEqual(
    stderr
      .trim()
      .split('\n')
      .filter((line) => !isFromNode(line)),
    [],
  )
})

test('file locks and LMDB have binaries for Linux, macOS and Windows on x64 and arm64', (t) => {
  const { packages } = JSON.parse(readFileSync(`${root}package-lock.json`, 'utf8')) as { packages: object }
  for (const platform of ['linux', 'darwin', 'win32'])
    for (const host of [`${platform}-x64`, `${platform}-arm64`]) {
      t.true(existsSync(lockBinary(host)), host)
      t.true(`node_modules/@lmdb/lmdb-${host}` in packages, host)
    }
  t.true(existsSync(`${root}node_modules/@lmdb/lmdb-linux-${process.arch}/node.napi.musl.node`))
})
