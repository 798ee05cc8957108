/** In the server's core, imports point down: protocols, broker, replication, and what they share. */
import test from 'ava'
import { neighboursOf, readPackages } from './support/source-files.js'

const core = 'packages/server/src/core/'
/** Files beside the layers that all of them may use. The others there stack the layers, and stand above them. */
const shared =
  /^(earliest|effects|equal-in-constant-time|event-fields|inputs|options|outbox|self|shared|table-changes|turn-changes|turn-time)\.ts$/
const layers = ['replication', 'broker', 'protocols']

function heightOf(path: string): number {
  const name = path.slice(core.length)
  if (shared.test(name)) return -1
  const layer = layers.indexOf(name.split('/')[0]!)
  return layer === -1 ? layers.length : layer
}

const sources = readPackages()
  .flatMap((each) => each.sources)
  .filter(({ path }) => path.startsWith(core))

for (const [height, layer] of layers.entries())
  test(`${layer} imports nothing from above`, (t) => {
    const files = sources.filter(({ path }) => heightOf(path) === height)
    t.true(files.length > 0)
    const upwards = files.flatMap((file) =>
      neighboursOf(file)
        .filter((other) => heightOf(other) > height)
        .map((other) => `${file.path} imports ${other}`),
    )
    t.deepEqual(upwards, [])
  })
