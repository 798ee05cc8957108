/**
 * A process that writes history until it is killed or a write fails, and prints each completed step. Step n adds ten
 * messages and removes eight of the previous ten, which keeps compaction busy.
 */
import { writeSync } from 'node:fs'
import { openStore } from './history-fixtures.js'
import { messageAt, range } from './stored-messages.js'

const [path, segmentBytes] = process.argv.slice(2)
const { store, files } = await openStore(path!, Number(segmentBytes), true)
let step = (store.state as { step?: number }).step ?? 0
try {
  for (const last = step + 2_000; step < last; step++) {
    store.remove((index) => index >= 10 * step && index % 10 < 8)
    store.add(range(10 * step + 10, 10 * step + 20).map((index) => messageAt(index, 'a', 20_000)))
    await files.write(store.begin({ step: step + 1 }))
    store.store.written()
    writeSync(1, `${step + 1}\n`)
  }
} catch (error) {
  writeSync(1, `${(error as NodeJS.ErrnoException).code}\n`)
}
