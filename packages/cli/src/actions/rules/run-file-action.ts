/** The actions `export` and `apply` of `jwp access` and `jwp retention`. */
import { visibleText } from '@jwp/protocol'
import { readYamlFile, ruleFileLimits } from '../../shared/config/yaml-file.js'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { warnIfLiteral } from '../../shared/options/literal-filter.js'
import { print, printJson } from '../../shared/terminal/print.js'
import { changesBetween, peakSize, setOf, type Change } from './changes.js'
import { executePlan } from './execute-plan.js'
import { ruleFileText, rulesIn } from './rule-file.js'
import type { RuleStore } from './rule-store.js'

interface FileAction {
  readonly action: 'export' | 'apply'
  readonly path: string | undefined
  readonly dryRun: boolean | undefined
  readonly json: boolean | undefined
}

/** @throws CliFailure */
export async function runFileAction<Item extends { readonly filter: string }>(
  store: RuleStore<Item>,
  { action, path, dryRun = false, json = false }: FileAction,
): Promise<void> {
  const { format } = store
  if (action === 'export') {
    if (path !== undefined) throw CliFailure.usage('"export" writes to standard output', `export > ${path}`)
    const items = await store.list()
    if (json) return printJson({ [format.list]: items.map((item) => format.write(item)) })
    return print(ruleFileText(setOf(items, format.keyOf), format))
  }
  if (path === undefined) throw CliFailure.usage('"apply" requires a file, or - for standard input')
  const [root, desired] = readYamlFile(path, ruleFileLimits, (it) => [it, rulesIn(it, path, format)] as const)
  await store.checkFile?.(root, path)
  const current = setOf(await store.list(), format.keyOf)
  const changes = changesBetween(current, desired)
  for (const { before, after } of changes) if (before === undefined) warnIfLiteral(after!.filter)
  const phases = store.plan(current, desired)
  checkCapacity(store, peakSize(current.size, phases.flat()))
  if (!json) printDifference(store, changes)
  const index = dryRun ? undefined : await executePlan(store, current, phases)
  if (!json) return print(summaryOf(changes, index))
  const written = (item: Item | undefined): object | null => (item === undefined ? null : format.write(item))
  printJson({
    changes: changes.map(({ before, after }) => ({ before: written(before), after: written(after) })),
    index,
  })
}

function checkCapacity<Item>({ format: { list, maxItems } }: RuleStore<Item>, peak: number): void {
  if (peak > maxItems)
    throw CliFailure.failed(
      `a safe order of these changes needs ${peak} ${list} at once, and the limit is ${maxItems}; nothing was changed`,
      `remove ${peak - maxItems} of the old ${list} first, or apply the changes in smaller parts`,
    )
}

function printDifference<Item>(store: RuleStore<Item>, changes: readonly Change<Item>[]): void {
  for (const { before, after } of changes) {
    if (before !== undefined) print(`- ${visibleText(store.describe(before))}`)
    if (after !== undefined) print(`+ ${visibleText(store.describe(after))}`)
  }
}

function summaryOf(changes: readonly Change<unknown>[], index: number | undefined): string {
  if (changes.length === 0) return 'no changes'
  const added = changes.filter(({ before }) => before === undefined).length
  const removed = changes.filter(({ after }) => after === undefined).length
  const changed = changes.length - added - removed
  return index === undefined
    ? `dry run: ${added} to add, ${changed} to change, ${removed} to remove`
    : `done: ${added} added, ${changed} changed, ${removed} removed; applies after log index ${index}`
}
