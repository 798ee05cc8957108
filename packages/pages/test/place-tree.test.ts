import test from 'ava'
import * as fc from 'fast-check'
import { nearestTo } from '#dist/tree/nearest.js'
import { placeTree, type TreeNode } from '#dist/tree/place-tree.js'

const frame = { width: 800, height: 500, margin: { top: 100, side: 20, bottom: 40 } }
const trees: fc.Arbitrary<readonly TreeNode[]> = fc
  .array(fc.nat(40), { minLength: 1, maxLength: 40 })
  // Parents are arbitrary, including cycles and nodes that do not exist.
  .map((parents) =>
    parents.map((parent, i) => ({ id: `n${i}`, parent: parent === i ? undefined : `n${parent}` })),
  )

test('each tree node gets a distinct position within the frame', async (t) => {
  await fc.assert(
    fc.property(trees, (nodes) => {
      const spots = [...placeTree(nodes, frame).values()]
      t.is(spots.length, nodes.length)
      t.is(new Set(spots.map(({ x, y }) => `${x.toFixed(3)} ${y.toFixed(3)}`)).size, nodes.length)
      for (const { x, y } of spots) t.true(x >= 20 && x <= 780 && y >= 100 && y <= 460.001)
    }),
  )
})

test('a parent is centred above its children', (t) => {
  const nodes = [
    { id: 'a', parent: undefined },
    { id: 'b', parent: 'a' },
    { id: 'c', parent: 'a' },
    { id: 'ann', parent: 'c', isSmall: true },
  ]
  const spots = placeTree(nodes, frame)
  const [a, b, c, ann] = nodes.map(({ id }) => spots.get(id)!)
  t.is(a!.x, (b!.x + c!.x) / 2)
  t.is(b!.y, c!.y)
  t.true(a!.y < b!.y && c!.y < ann!.y)
  t.is(c!.x, ann!.x)
})

test('an arrow key selects the nearest node in its direction', (t) => {
  const spots = new Map([
    ['a', { x: 100, y: 0 }],
    ['b', { x: 50, y: 100 }],
    ['c', { x: 150, y: 100 }],
  ])
  t.is(nearestTo('b', 'ArrowRight', spots), 'c')
  t.is(nearestTo('b', 'ArrowUp', spots), 'a')
  t.is(nearestTo('b', 'ArrowLeft', spots), undefined)
  t.is(nearestTo('b', 'Enter', spots), undefined)
})
