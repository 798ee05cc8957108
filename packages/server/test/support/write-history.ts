/**
 * A process that writes history until it is killed or a write fails, and prints each completed step. Step n adds ten
 * chunks and removes eight of the previous ten, which keeps compaction busy.
 */
import { writeSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { openHistory } from '#dist/shell/disk/history/open-history.js'
import { adding, chunkAt, noChange } from './history-fixtures.js'

const [path, segmentBytes] = process.argv.slice(2)
const { store, close } = await openHistory({ path: path!, sync: true, segmentBytes: Number(segmentBytes) })
store.start({ onDamaged: () => process.exit(2), warn: () => undefined })
const chunksOf = (step: number, length: number) =>
  Array.from({ length }, (_, k) => chunkAt(10 * step + k, 20_000))
let step = (store.state() as number | undefined) ?? 0
try {
  for (const last = step + 2_000; step < last; step++) {
    await store.write({ ...adding(chunksOf(step + 1, 10)), remove: chunksOf(step, 8), state: step + 1 })
    writeSync(1, `${step + 1}\n`)
    await setTimeout(5)
  }
} catch (error) {
  writeSync(1, `${(error as NodeJS.ErrnoException).code}\n`)
  await store.write({ ...noChange, topics: [['still writable', [1]]], state: step })
}
await close()
