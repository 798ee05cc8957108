// Loaded into each test process, so that a result depends neither on the developer's shell nor on other tests.
// ava has no settings for the serial execution and the per-test timeout below, so this file patches its internals.
// test/gate fails if an ava upgrade breaks the patches.
import { startsProcesses } from './reruns.mjs'

const internal = (file) => import(new URL(`../lib/${file}`, import.meta.resolve('ava')))
const [{ default: Runner }, { default: Test }] = await Promise.all(['runner.js', 'test.js'].map(internal))

// The product's variables would configure every server and command of the test.
const testSettings = /^JWP_(CHROMIUM|FLIPS|FLIPS_SEED|STORIES)$/
for (const name of Object.keys(process.env))
  if (name.startsWith('JWP_') && !testSettings.test(name)) delete process.env[name]

// Run a file's tests one at a time if it starts processes. Concurrent tests with several processes each would starve
// each other.
const { start } = Runner.prototype
Runner.prototype.start = function () {
  this.serial ||= startsProcesses(this.file)
  return start.call(this)
}

// A wait without a deadline fails its own test, whose teardown then shows the logs. `t.timeout()` overrides the limit.
const limitMs = Number(process.env.TEST_TIMEOUT_MS ?? 300_000)
const { run } = Test.prototype
Test.prototype.run = function () {
  this.timeout(
    limitMs,
    `the test made no assertion for ${limitMs} ms: something that it waits for never came`,
  )
  // The timer must not keep the event loop alive, because ava detects a promise that can never resolve by the loop
  // running empty.
  this.timeoutTimer.unref()
  return run.call(this)
}
