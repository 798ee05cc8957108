/**
 * Finds a small plan for each mutant whose stored plan is missing or no longer exposes it. The arguments are parts of
 * titles; without any, all mutants are checked.
 * `node packages/simulator/test/dist/support/keep-mutant-plans.js 'not truncated with the log'`
 */
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { mutantPlanOf } from './mutant-plans.js'
import { mutants, type Mutant } from './mutants.js'

const program = fileURLToPath(new URL('./run-mutant.js', import.meta.url))
const words = process.argv.slice(2)

for (const mutant of mutants) {
  if (words.length > 0 && !words.some((some) => mutant.title.includes(some))) continue
  if (mutantPlanOf(mutant.title) !== undefined && run(mutant).startsWith('its small world:')) continue
  process.stdout.write(`${mutant.title}\n  ${run(mutant, 'keep') || 'no checker noticed\n'}`)
}

function run(mutant: Mutant, ...more: string[]): string {
  const { stdout } = spawnSync(process.execPath, [program, JSON.stringify(mutant), ...more], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  return stdout
}
