/**
 * Runs one workload against one system, in its own process: `node cell.js row-id options`. Prints the result as one
 * line of JSON.
 */
import { rows } from './rows.js'
import type { CellOptions, Outcome } from './workloads/workload.js'

export type CellResult = Outcome | { readonly error: string }

const [id = '', options = '{}'] = process.argv.slice(2)
const row = rows.find((one) => one.id === id)
let result: CellResult
try {
  if (row === undefined) throw new RangeError(`no such row: ${id}`)
  result = await row.workload(JSON.parse(options) as CellOptions)
} catch (error) {
  result = { error: error instanceof Error ? error.message : String(error) }
}
process.stdout.write(`${JSON.stringify(result)}\n`, () => process.exit('error' in result ? 1 : 0))
