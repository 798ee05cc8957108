/** The test runner and `.ci/run`, each in a small project of its own. */
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseEnv } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import * as fc from 'fast-check'

const root = fileURLToPath(new URL('../../../', import.meta.url))

function project(t: ExecutionContext, files: Record<string, string>): string {
  const folder = mkdtempSync(join(tmpdir(), 'jwp-gate-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const runner = readdirSync(join(root, 'test')).filter((name) => name.endsWith('.mjs'))
  for (const file of ['.ci', 'ava.config.js', ...runner.map((name) => `test/${name}`)])
    cpSync(join(root, file), join(folder, file), { recursive: true })
  mkdirSync(join(folder, 'packages'))
  mkdirSync(join(folder, 'node_modules'))
  for (const name of ['ava', 'fast-check'])
    symlinkSync(join(root, 'node_modules', name), join(folder, 'node_modules', name))
  for (const [file, text] of Object.entries({ 'package.json': '{ "type": "module" }', ...files })) {
    mkdirSync(dirname(join(folder, file)), { recursive: true })
    writeFileSync(join(folder, file), text, { mode: 0o755 })
  }
  return folder
}

/** A compiled test file and its source. In `code`, `isFirst` is true in the file's first run. */
const testFile = (name: string, code: string, folder = 'test'): Record<string, string> => ({
  [`${folder}/${name}.test.ts`]: '',
  [`${folder}/dist/${name}.test.js`]: [
    `import test from 'ava'`,
    `import { existsSync, writeFileSync } from 'node:fs'`,
    `const isFirst = !existsSync('${name}.ran')`,
    `writeFileSync('${name}.ran', '')`,
    code,
  ].join('\n'),
})

const startsProcesses = `import 'node:child_process'\n`
const failsOnce = `test('heals', (t) => { t.false(isFirst, 'no parent yet') })`

function runTests(t: ExecutionContext, files: Record<string, string>, ...argv: string[]) {
  const cwd = project(t, files)
  const env = { ...process.env, ...parseEnv(files['.env'] ?? '') }
  const { status, stdout } = spawnSync(process.execPath, ['test/run.mjs', ...argv], {
    cwd,
    env,
    encoding: 'utf8',
  })
  const summary = stdout.slice(stdout.lastIndexOf('\nSummary:\n'))
  const verdicts = (summary.match(/^(FLAKY|FAILED) .*/gm) ?? []).sort()
  const reruns = stdout.match(/(?<=^Running test\/dist\/)\w+/gm) ?? []
  return { status, summary, verdicts, reruns, counts: stdout.trimEnd().split('\n').at(-1) }
}

test('a process-spawning test file that fails and then passes its rerun is reported as flaky, and counted once', (t) => {
  const run = runTests(
    t,
    {
      'test/dist/cluster.js': startsProcesses,
      // The file `asserts` imports a helper that starts processes, so it must not share a process with `steady`.
      ...testFile('asserts', `import './cluster.js'\n${failsOnce}\ntest('other', (t) => t.pass())`),
      ...testFile(
        'dies',
        `${startsProcesses}test('lives', async (t) => { if (isFirst) process.kill(process.pid, 'SIGKILL'); t.pass() })`,
      ),
      ...testFile('steady', `test('steady', (t) => t.pass())`),
    },
    ...['--suite', 'quick'],
  )
  t.like(run, { status: 0, counts: '4 passed, 0 failed' })
  t.deepEqual(run.verdicts, [
    'FLAKY test/dist/asserts.test.js › heals',
    'FLAKY test/dist/dies.test.js › the test process died',
  ])
  t.regex(run.summary, /heals\n {4}no parent yet\n[^]*at .*asserts\.test\.js:\d+/)
})

test('of several named files, only the failed one runs again', (t) => {
  const files = {
    ...testFile('flaky', startsProcesses + failsOnce),
    ...testFile('once', `test('once', (t) => t.true(isFirst))`),
  }
  const run = runTests(t, files, 'test/dist/flaky.test.js', 'test/dist/once.test.js')
  t.like(run, { status: 0, verdicts: ['FLAKY test/dist/flaky.test.js › heals'] })
})

test('failed unit, simulator and property tests are not rerun, and a test that also fails its rerun is reported as failed', (t) => {
  const run = runTests(t, {
    ...testFile('unit', failsOnce),
    ...testFile('world', startsProcesses + failsOnce, 'packages/simulator/test'),
    ...testFile(
      'property',
      `${startsProcesses}import * as fc from 'fast-check'
      test('holds', (t) => fc.assert(fc.property(fc.nat(), () => t.false(isFirst))))`,
    ),
    ...testFile('broken', `${startsProcesses}test('never', (t) => t.fail())`),
    ...testFile('empty', ''),
  })
  t.like(run, { status: 1, counts: '0 passed, 5 failed' })
  t.deepEqual(run.reruns, ['broken'])
  t.deepEqual(run.verdicts, [
    'FAILED packages/simulator/test/dist/world.test.js › heals',
    'FAILED test/dist/broken.test.js › never',
    'FAILED test/dist/empty.test.js › the file has no tests',
    'FAILED test/dist/property.test.js › holds',
    'FAILED test/dist/unit.test.js › heals',
  ])
})

test("tests that start processes run one at a time, without JWP's environment variables", (t) => {
  const overlap = (isExpected: boolean) => `
    let running = 0, most = 0
    for (const title of ['one', 'other'])
      test(title, async (t) => {
        most = Math.max(most, ++running)
        await new Promise(setImmediate)
        running--
        t.deepEqual([most > 1, process.env.JWP_ACCESS, process.env.JWP_FLIPS], [${isExpected}, undefined, '7'])
      })`
  const run = runTests(t, {
    '.env': 'JWP_ACCESS=closed\nJWP_FLIPS=7',
    ...testFile('cluster', startsProcesses + overlap(false)),
    ...testFile('unit', overlap(true)),
  })
  t.like(run, { status: 0, counts: '4 passed, 0 failed', reruns: [] })
})

test('files that share a process run one after another, each with its tests at once', (t) => {
  const overlap = (name: string) =>
    testFile(
      name,
      `import { running, seen } from './state.js'
      for (const title of ['${name} 1', '${name} 2'])
        test(title, async (t) => {
          running.add(title)
          await new Promise(setImmediate)
          seen.push([...running].join())
          await new Promise(setImmediate)
          running.delete(title)
          t.deepEqual(seen, ['a 1,a 2', 'a 1,a 2', ...('${name}' === 'b' ? ['b 1,b 2', 'b 1,b 2'] : [])])
        })`,
    )
  const run = runTests(
    t,
    {
      'test/dist/state.js': 'export const running = new Set(), seen = []',
      ...overlap('a'),
      ...testFile('a2', `test('fails', async (t) => t.fail())`),
      // These two would break the group.
      ...testFile(
        'a3',
        `test.beforeEach((t) => t.regex(t.title, /hooked/))\ntest('hooked', (t) => t.pass())`,
      ),
      ...testFile('a4', `await new Promise(setImmediate)\ntest('late', (t) => t.pass())`),
      ...overlap('b'),
    },
    ...['--suite', 'quick'],
  )
  t.like(run, { counts: '6 passed, 1 failed', verdicts: ['FAILED test/dist/grouped/test-1.test.js › fails'] })
})

test('a wait without a deadline fails its own test, and later tests run', (t) => {
  const run = runTests(t, {
    '.env': 'TEST_TIMEOUT_MS=100',
    ...testFile(
      'waits',
      `test.serial('hangs', (t) => new Promise(() => { const timer = setInterval(() => {}, 1000); t.teardown(() => clearInterval(timer)) }))
      test.serial('has a limit of its own', async (t) => { t.timeout(60_000); await new Promise((done) => setTimeout(done, 200)); t.pass() })`,
    ),
  })
  t.like(run, { counts: '1 passed, 1 failed', verdicts: ['FAILED test/dist/waits.test.js › hangs'] })
  t.regex(run.summary, /no assertion for 100 ms/)
})

test('the build removes the output of deleted sources, and nothing else', (t) => {
  const compiled = (name: string) => ['.js', '.js.map', '.d.ts', '.d.ts.map'].map((ending) => name + ending)
  const kept = [...compiled('card'), ...compiled('main'), 'bundle.js']
  const cwd = project(t, {
    'packages/cli/src/main.ts': '',
    'packages/cli/src/card.tsx': '',
    ...Object.fromEntries([...kept, ...compiled('gone')].map((file) => [`packages/cli/dist/${file}`, ''])),
  })
  cpSync(join(root, 'scripts/remove-stale-output.js'), join(cwd, 'scripts/remove-stale-output.js'))
  t.is(spawnSync(process.execPath, ['scripts/remove-stale-output.js'], { cwd }).status, 0)
  t.deepEqual(readdirSync(join(cwd, 'packages/cli/dist')).sort(), kept.sort())
})

test('property tests have a seed', (t) => {
  t.is(fc.readConfigureGlobal().seed, Number(process.env['PROPERTY_SEED'] ?? 1))
})

test('the test runner fails if no test file matches', (t) => {
  t.like(runTests(t, {}, 'test/dist/missing.test.js'), { status: 1, counts: '0 passed, 1 failed' })
})

/** @param cases branches of a shell `case` over the fake npm's arguments; by default it succeeds, and 3 tests pass */
function runGate(t: ExecutionContext, cases: string) {
  const cwd = project(t, {
    'bin/npm': `#!/bin/sh\ncase "$*" in\n${cases}\ntest) printf 'Summary:\\n3 passed, 0 failed\\nnpm notice\\n';;\nesac\n`,
    'bin/node': `#!/bin/sh\nprintf 'Summary:\\nFLAKY smoke › heals\\n2 passed, 0 failed\\n'\n`,
  })
  const env = { ...process.env, PATH: join(cwd, 'bin') + delimiter + process.env['PATH'] }
  const { status, stdout } = spawnSync('bash', ['.ci/run'], { cwd, env, encoding: 'utf8' })
  return { status, end: stdout.split('\nAll steps:\n')[1]!.split('\n').filter(Boolean) }
}

test('the CI script sums the results of its test suites, and lists flaky tests at the end', (t) => {
  t.deepEqual(runGate(t, ''), { status: 0, end: ['FLAKY smoke › heals', '5 passed, 0 failed'] })
})

test('a lint or format failure fails the CI script, and is printed again after the tests', (t) => {
  t.deepEqual(
    runGate(t, `'run lint') echo unused name; exit 1;; 'run format:check') echo a.ts >&2; exit 1;;`),
    {
      status: 1,
      end: [
        ...['FAILED npm run lint', 'unused name', 'FAILED npm run format:check', 'a.ts'],
        ...['FLAKY smoke › heals', '5 passed, 2 failed'],
      ],
    },
  )
})

test('the CI script stops after a failed build, and fails if a suite prints no test counts', (t) => {
  t.deepEqual(runGate(t, 'ci) echo type error; exit 2;;'), {
    status: 1,
    end: ['FAILED npm ci', 'type error', '0 passed, 1 failed'],
  })
  t.deepEqual(runGate(t, `'run build:all') echo type error in a test; exit 2;;`), {
    status: 1,
    end: ['FAILED npm run build:all', 'type error in a test', '0 passed, 1 failed'],
  })
  t.deepEqual(runGate(t, 'test) echo killed;;'), {
    status: 1,
    end: ['FAILED npm test', 'killed', 'FLAKY smoke › heals', '2 passed, 1 failed'],
  })
})
