/** Checks that each mutant's pattern occurs exactly once in the compiled code. Runs no simulation. */
import test from 'ava'
import { existsSync, readFileSync } from 'node:fs'
import { mutantPlanOf } from '../support/mutant-plans.js'
import { mutants } from '../support/mutants.js'

const packages = new URL('../../../../', import.meta.url)
const keptPlans = new URL('../../kept-plans/', import.meta.url)

for (const { title, file, from, to, in: worlds } of mutants) {
  test(`the mutant still matches the compiled code: ${title}`, (t) => {
    const code = readFileSync(new URL(file, packages), 'utf8')
    t.is(code.split(from).length - 1, 1, `in ${file}: ${from}`)
    t.not(from, to)
    t.truthy(mutantPlanOf(title), 'it has no stored plan: run keep-mutant-plans.js')
    if (worlds.endsWith('.json')) t.true(existsSync(new URL(worlds, keptPlans)), worlds)
  })
}
