// Loaded into each test process, so that a result depends neither on the developer's shell nor on other tests.
// ava has no settings for the last two rules. They use its internals, and test/gate fails if an upgrade breaks them.
import { startsProcesses } from './reruns.mjs'

const internal = (file) => import(new URL(`../lib/${file}`, import.meta.resolve('ava')))
const [{ default: Runner }, { default: Test }] = await Promise.all(['runner.js', 'test.js'].map(internal))

// The product's variables would configure every server and command of the test.
const testSettings = /^JWP_(CHROMIUM|FLIPS|FLIPS_SEED|STORIES)$/
for (const name of Object.keys(process.env))
  if (name.startsWith('JWP_') && !testSettings.test(name)) delete process.env[name]

// Concurrent tests with several processes each would starve each other.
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
  // ava must still notice a promise that nothing can resolve.
  this.timeoutTimer.unref()
  return run.call(this)
}
