/**
 * A disk that is really full, rather than a file size limit: a small tmpfs in a private mount namespace. The server
 * prints only readable errors and exits as documented. Once there is space again, no acknowledged message is missing.
 */
import { spawnSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { connect, register } from '@jwp/client'
import { eventually, freePort } from '@jwp/transport'
import test from 'ava'
import { RealCluster } from '../support/real-cluster.js'

const jwp = fileURLToPath(new URL('../../../packages/cli/bin/jwp.js', import.meta.url))

/** Runs the server on a small disk; makes the disk larger when it has ended, and runs it again. */
const script = `
mount -t tmpfs -o size=3m none "$1" || exit 99
folder=$1; shift
"$@" & server=$!
# No process is left behind when the test is ended.
( while kill -0 $$ && kill -0 $server; do sleep 0.2; done; kill -0 $$ || kill -9 $server ) 2>/dev/null &
wait $server; echo "ended with $?"
df -k "$folder" | tail -n 1
mount -o remount,size=64m "$folder" || exit 98
exec "$@"`

// Some machines do not let users mount in a namespace of their own.
const mount = spawnSync('unshare', ['-rm', 'mount', '-t', 'tmpfs', '-o', 'size=1m', 'none', tmpdir()])
const withMount = mount.status === 0 ? test : test.skip

withMount(
  'a full disk gives a readable error and exit code 1, and loses no acknowledged message',
  async (t) => {
    const cluster = new RealCluster(t)
    const folder = join(cluster.folder, 'small')
    mkdirSync(folder)
    const port = await freePort()
    const server = [
      'server',
      '-lp',
      String(port),
      '-ms',
      'aaa',
      '--offline',
      'all',
      '--data',
      join(folder, 'data'),
    ]
    const shell = cluster.startCommand('a', port, [
      ...['unshare', '-rm', 'sh', '-c', script, 'sh', folder],
      ...[process.execPath, jwp, ...server],
    ])
    const says = (what: RegExp): Promise<true> =>
      eventually(`it says ${what}`, () => {
        if (shell.child.exitCode !== null) throw new Error(shell.printed())
        return what.test(shell.printed()) ? true : undefined
      })
    await says(/became root/)

    // This user stays offline, so its backlog holds every message.
    const servers = [`localhost:${port}`]
    await register({ servers, username: 'reader', secret: 'sesame' })
    const reading = { servers, username: 'reader', secret: 'sesame' }
    await (await connect(reading)).close()

    const publisher = await connect({ servers, withinMs: 120_000 })
    t.teardown(() => publisher.close({ now: true }))
    const padding = 'x'.repeat(2_000)
    const acknowledged: number[] = []
    const underWay: Promise<void>[] = []
    for (let n = 0; !/ended with/.test(shell.printed()); n++) {
      underWay.push(publisher.send({ n, padding }).then(() => void acknowledged.push(n)))
      if (n - acknowledged.length > 200) await new Promise((resolve) => setTimeout(resolve, 5))
      if (n > 100_000) throw new Error(`the disk does not fill up\n${shell.printed()}`)
    }
    const acknowledgedBefore = acknowledged.length
    t.true(acknowledgedBefore > 100, String(acknowledgedBefore))
    t.regex(shell.printed(), /cannot write to .*data: the disk is full: free up space/)
    await says(/ended with 1\n/)

    await says(/became root[^]*became root/)
    await Promise.all(underWay)
    const reader = await connect(reading)
    t.teardown(() => reader.close({ now: true }))
    const got: unknown[] = []
    reader.on('broadcast', ({ activity }) => got.push(activity['n']))
    await eventually('the user who was away has everything', () =>
      got.length >= underWay.length ? true : undefined,
    )
    t.deepEqual(
      got,
      underWay.map((_, n) => n),
      'each once, in order',
    )
    shell.child.kill('SIGTERM')
    t.is(await shell.ended, 0, shell.printed())
    // Every line must come from the log, a JWP error or the script, without stack traces. LMDB prints three more from
    // C, where they cannot be filtered (the first lacks a newline). docs/operate/storage.md explains them.
    const lmdb = /^(Write error: [\w ]+ position \d+, size \d+)?(mdb_page_spill (flushing )?error \d+)?$/
    const strange = shell
      .printed()
      .trimEnd()
      .split('\n')
      .filter(
        (line) =>
          !/^(\d\d:\d\d:\d\d\.\d{3} |error: |try: |ended with 1$|none +\d+ )/.test(line) && !lmdb.test(line),
      )
    t.deepEqual(strange, [])
    t.notRegex(shell.printed(), /MDB_|node_modules|^\s+at /m)
  },
)
