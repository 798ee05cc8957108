/** Child process for the crash test: stores changes, and prints the number of each once it is stored. */
import { writeSync } from 'node:fs'
import * as fc from 'fast-check'
import { asServerName } from '@jwp/protocol'
import { DiskStore } from '#dist/shell/disk/disk-store.js'
import { changesOf, turns } from './random-changes.js'

const { changes } = changesOf((await fc.sample(turns, { numRuns: 200, seed: 7 })).flat())
const store = await DiskStore.open({ path: process.argv[2]!, sync: false })
store.begin({ name: asServerName('me'), host: 'localhost', port: 1, secret: 'mine' }, (input) => {
  if (input.type === 'stored') writeSync(1, `${input.number}\n`)
})
for (const change of changes) {
  store.store(change)
  // Yield often, so that the kill can hit one of many transactions.
  if (change.number % 3 === 0) await new Promise((resolve) => setImmediate(resolve))
}
// Stay alive until the test kills this process.
setInterval(() => undefined, 1_000)
