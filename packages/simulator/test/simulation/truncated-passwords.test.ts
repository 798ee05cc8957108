/**
 * Tests the simulator's account checker. A client that is logged in with a password other than the current one is
 * normally a violation. It is allowed only if the entry that set this password was truncated from the log, and has not
 * been logged again.
 */
import { asEpoch, asPublisherId, type LogEntry } from '@jwp/protocol'
import type { Inspection } from '@jwp/server/core'
import type { World } from '@jwp/simulator/world'
import test from 'ava'
import { ChangedAccounts } from '#dist/world/checks/changed-accounts.js'
import { createCheckedRun } from '#dist/world/checks/checked-run.js'
import type { ServerProcess } from '#dist/world/processes/server-process.js'

const ann = { username: 'ann', account: 'a', salt: 's' }
const [here, elsewhere] = ['here', 'elsewhere'].map((id) => ({ id, isAlive: true })) as [
  ServerProcess,
  ServerProcess,
]
const accused = ['an old password is rejected']

/** Ann registers with the first secret and changes to each further one. Each entry has a term of its own. */
function logOf(secrets: readonly string[]): LogEntry[] {
  return secrets.map((verifier, k) => {
    const said = k === 0 ? { verifier } : { does: 'secret', secret: { salt: ann.salt, verifier } }
    return {
      epoch: asEpoch(`${k + 1}.${verifier}#1`),
      timestamp: k + 1,
      publisher: asPublisherId(verifier),
      n: 1,
      kind: k === 0 ? 'register' : 'account',
      body: new TextEncoder().encode(JSON.stringify({ ...ann, ...said })),
    }
  })
}

/**
 * @returns a function that ends a turn of a server that has applied these passwords, and returns the violated
 * guarantees
 */
function checker(): (server: ServerProcess, secrets: readonly string[], isInWith: string) => string[] {
  const broken: string[] = []
  const accuse = (promise: string): void => void broken.push(promise)
  const world = (): World => ({ members: [ann], queue: { nowMs: 0 } }) as unknown as World
  const run = createCheckedRun(world, accuse)
  const accounts = new ChangedAccounts(run)
  return (server, secrets, isInWith) => {
    const log = logOf(secrets)
    const inspection = {
      lineage: log.map(({ epoch }, k) => [epoch, k + 1]),
      lastIndex: log.length,
      applied: log.length,
      entryAt: (index: number) => log[index - 1],
      user: () => ({ ...ann, verifier: secrets.at(-1) }),
      members: () => [{ ...ann, verifier: isInWith }],
    } as unknown as Inspection
    run.shadow.serverTurnEnded(server, inspection)
    accounts.serverTurnEnded(server, inspection)
    return broken.splice(0)
  }
}

test('the account checker allows a login whose password change was truncated from the log, until that change is logged again', (t) => {
  const turn = checker()
  turn(here, ['red', 'green', 'blue'], 'blue')
  t.deepEqual(turn(here, ['red', 'green'], 'blue'), [])
  t.deepEqual(turn(here, ['red'], 'blue'), [])
  t.deepEqual(turn(here, ['red', 'blue', 'pink'], 'blue'), accused)
})

test('after a password change is truncated, the account checker still reports logins with older or unknown passwords', (t) => {
  const turn = checker()
  turn(here, ['red', 'green', 'blue'], 'blue')
  t.deepEqual(turn(here, ['red', 'green'], 'red'), accused)
  t.deepEqual(turn(here, ['red', 'green'], 'never logged'), accused)
})

test("the account checker reports a login with a password that was never in this server's log, even if another server once had it", (t) => {
  const turn = checker()
  turn(elsewhere, ['red', 'green'], 'green')
  turn(elsewhere, ['red'], 'green')
  t.deepEqual(turn(here, ['red'], 'green'), accused)
})
