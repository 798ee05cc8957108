/** Reads and writes the small plan that exposes each mutant, in packages/simulator/test/mutant-plans. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import type { WorldPlan } from '@jwp/simulator/world'

// Compiled tests run from test/dist/support; the plans stay with their sources.
const folder = new URL('../../mutant-plans/', import.meta.url)

export function mutantPlanOf(title: string): WorldPlan | undefined {
  const file = fileOf(title)
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as WorldPlan) : undefined
}

export function keepMutantPlan(title: string, plan: WorldPlan): void {
  writeFileSync(fileOf(title), `${JSON.stringify(plan)}\n`)
}

function fileOf(title: string): URL {
  const words = title.toLowerCase().match(/[a-z0-9]+/g) ?? []
  return new URL(`${words.join('-')}.json`, folder)
}
