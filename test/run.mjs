// Runs compiled tests with ava and ends with `N passed, N failed`.
//   node test/run.mjs [--suite NAME] [FILE...] [AVA FLAGS]     the suites are in suites.mjs
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { stripVTControlCharacters } from 'node:util'
import { missingPrograms, suites } from './suites.mjs'

const root = fileURLToPath(new URL('..', import.meta.url))
const ava = fileURLToPath(new URL('cli.mjs', import.meta.resolve('ava')))
const say = (line) => process.stdout.write(`${line}\n`)

function fail(message) {
  say(`error: ${message}\n\n0 passed, 1 failed`)
  process.exit(1)
}

// Reading this file slows every start of Node, and only npm leaves loopback (see support/registry.ts).
if (process.env.NODE_EXTRA_CA_CERTS) process.env.JWP_REGISTRY_CA_CERTS = process.env.NODE_EXTRA_CA_CERTS
delete process.env.NODE_EXTRA_CA_CERTS

const argv = process.argv.slice(2)
if (argv[0] === '--suite') {
  const [, name] = argv.splice(0, 2)
  const suite = suites[name] ?? fail(`--suite takes one of: ${Object.keys(suites).join(', ')}`)
  const missing = missingPrograms(suite)
  if (missing !== undefined) fail(missing)
  argv.unshift(...suite.files)
  if (name === 'quick') {
    process.env.JWP_GROUP_TESTS = '1'
    // Its processes end before eager optimisation pays off. Later versions of Node have no interrupt budget.
    const later = process.versions.node.startsWith('20.') ? ' --interrupt-budget=500000' : ''
    argv.push(`--node-arguments=--max-inlined-bytecode-size-cumulative=200${later}`)
  }
}

// What tests print goes to stderr, so stdout holds ava's report alone: a line per test, then rules (a lone ─) around
// the details of failures, then a summary. (Its --tap would be easier to count, but falls over when a test times out.)
const child = spawn(process.execPath, [ava, ...argv], { cwd: root, stdio: ['ignore', 'pipe', 'inherit'] })
const ended = new Promise((resolve) => child.once('close', (code, signal) => resolve({ code, signal })))

let passed = 0
let failed = 0
let skipped = 0
let rules = 0
for await (const line of createInterface({ input: child.stdout })) {
  say(line)
  const text = stripVTControlCharacters(line).trim()
  if (text === '─') {
    rules += 1
    failed = 0 // what follows the last rule is the summary
  } else if (rules === 0) {
    if (/^[✔√] /.test(text)) passed += 1
    else if (text.startsWith('- [skip] ')) skipped += 1
  } else {
    const trouble =
      /^(\d+) (hooks? failed|tests? failed|unhandled rejections?|uncaught exceptions?|tests? remained pending after a timeout)$/
    failed += Number(trouble.exec(text)?.[1] ?? 0)
  }
}

const { code, signal } = await ended
if (code !== 0 && failed === 0) {
  failed = 1
  say(`\nava itself failed (${signal ?? `exit code ${code}`}); counted as one failure.`)
}
if (passed + failed === 0) say('\nNo test ran, which is no success.')
say(`\n${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`)
process.exitCode = failed > 0 || passed === 0 ? 1 : 0
