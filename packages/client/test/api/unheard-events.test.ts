/** A loss or a failure for which the program has no listener goes to the process's warnings. */
import { connect, type Connection } from '@jwp/client'
import { until } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { welcomeLine } from '../support/core-bench.js'
import { addressOf, join, start } from '../support/real-tree.js'
import { ScriptedServer } from '../support/scripted-server.js'

function collectWarnings(t: ExecutionContext): string[] {
  const warnings: string[] = []
  const collect = ({ name, message }: Error): void => void (name === 'JwpWarning' && warnings.push(message))
  process.on('warning', collect)
  t.teardown(() => void process.off('warning', collect))
  return warnings
}

async function afterMissing(t: ExecutionContext, missed: number): Promise<[Connection, ScriptedServer]> {
  const server = await ScriptedServer.start((line, connection) => {
    if (line['command'] === 'LOGIN')
      connection.writeCommand(welcomeLine({ lineage: [['1.root#1', 99]], at: 99, missed }))
  })
  t.teardown(() => server.stop())
  const connection = await connect({ servers: [server.address], username: 'aaron', secret: 'x' })
  t.teardown(() => connection.close({ now: true }))
  return [connection, server]
}

test.serial('a gap is a warning of the process only if it has no listener', async (t) => {
  const warnings = collectWarnings(t)
  const [listening] = await afterMissing(t, 77)
  await new Promise((resolve) => listening.once('gap', resolve))
  await afterMissing(t, 10)
  await until(() => warnings.some((text) => text.startsWith('up to 10 messages were lost')), 'the warning')
  t.false(warnings.some((text) => text.includes('77')))
})

test.serial('an error that ends the connection is a warning of the process if nothing listens', async (t) => {
  const warnings = collectWarnings(t)
  const [connection, server] = await afterMissing(t, 0)
  const refusal = { command: 'AUTHENTICATION_FAIL', code: 'session-taken-over', info: 'a second program' }
  server.connections[0]!.writeCommand(refusal)
  await until(() => warnings.some((text) => /has ended: .*a second program/.test(text)), 'the warning')
  t.truthy(connection.error)
})

test.serial('a failed job is a warning of the process if nothing listens', async (t) => {
  const warnings = collectWarnings(t)
  const server = await start()
  t.teardown(() => server.kill())
  const connection = await join(t, { servers: addressOf(server) })
  await connection.consume('mail', { group: 'mailer', maxAttempts: 1 }, () => {
    throw new Error('no stamps')
  })
  await connection.send({}, { topic: 'mail' })
  await until(() => warnings.some((text) => text.includes('no stamps')), 'the warning')
  t.true(warnings.includes('attempt 1 at a job of the group mailer has failed: no stamps'))
})

test.serial('a room that cannot be watched is a warning of the process if nothing listens', async (t) => {
  const warnings = collectWarnings(t)
  const server = await start(undefined, { access: 'closed' })
  t.teardown(() => server.kill())
  const connection = await join(t, { servers: addressOf(server) })
  connection.presence('vault').on('change', () => t.fail())
  await until(() => warnings.some((text) => text.includes('vault')), 'the warning')
  t.regex(warnings.at(-1)!, /^the room vault is no longer watched: /)
})
