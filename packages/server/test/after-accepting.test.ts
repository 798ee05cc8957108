/**
 * While new connections keep arriving, the server delays the end of its current batch of input (turn) to include them.
 */
import test from 'ava'
import { afterAccepting } from '#dist/shell/core-driver.js'

/** Accepts one connection in each round of the event loop, as Node does. @returns how many came before the turn ended */
async function acceptedInOneTurn(waiting: number, msEach: number): Promise<number> {
  let [connections, isOver] = [0, false]
  const accept = (): void => {
    if (isOver || connections === waiting) return
    connections++
    setImmediate(accept)
  }
  accept()
  const soon = afterAccepting(
    () => connections,
    () => connections * msEach,
  )
  await new Promise<void>((resolve) => soon(resolve))
  isOver = true
  return connections
}

test('connections that are waiting to be accepted are handled as one batch of input (turn)', async (t) => {
  t.is(await acceptedInOneTurn(0, 0), 0)
  t.is(await acceptedInOneTurn(50, 0.1), 50)
})

test('an endless stream of new connections only briefly delays the end of a batch of input (turn)', async (t) => {
  t.true((await acceptedInOneTurn(Infinity, 1)) <= 12)
})
