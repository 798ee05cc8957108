/**
 * Regression tests: shrunk plans of failing seeds. Keep a failing seed as a plan, which stays the same run when the
 * generator changes. Each file is named after its bug, and must fail without the fix.
 */
import { readdirSync, readFileSync } from 'node:fs'
import test from 'ava'
import { nodePlatform } from '@jwp/simulator'
import { runPlan, type WorldPlan } from '@jwp/simulator/world'

// Compiled tests run from test/dist/simulation; the plans stay with their sources.
const folder = new URL('../../kept-plans/', import.meta.url)
const files = readdirSync(folder).filter((name) => name.endsWith('.json'))

test('the folder of regression plans is not empty', (t) => t.true(files.length > 0))

for (const file of files.sort()) {
  test(file.replace(/\.json$/, '').replaceAll('-', ' '), (t) => {
    const plan = JSON.parse(readFileSync(new URL(file, folder), 'utf8')) as WorldPlan
    t.deepEqual(runPlan(plan, nodePlatform).violations, [])
  })
}
