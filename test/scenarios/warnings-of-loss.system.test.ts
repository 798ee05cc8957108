/** `jwp doctor` and the metrics of a real server warn before messages are lost, and remember a loss. */
import { join } from 'node:path'
import { connect, type Connection } from '@jwp/client'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { ask } from '../support/ask-http.js'
import { RealCluster } from '../support/real-cluster.js'

async function setUp(t: ExecutionContext, ...flags: string[]) {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  const start = () => cluster.startServer('a', undefined, ['--data', join(cluster.folder, 'a'), ...flags])
  const { port } = await start()
  const connection: Connection = await connect({ servers: [`localhost:${port}`], broadcasts: false })
  t.teardown(() => connection.close({ now: true }))
  const doctor = async (): Promise<string> => {
    const command = cluster.start('doctor', 0, ['doctor', String(port)])
    await command.ended
    return command.printed()
  }
  return {
    cluster,
    connection,
    start,
    doctor,
    untilDoctorSays: (pattern: RegExp) =>
      eventually(`the doctor says ${pattern}`, async () => pattern.test(await doctor())),
    metrics: async (): Promise<string> => (await ask({ port, path: '/metrics', tls: false }))!.text,
  }
}

test("a group's backlog is reported near its size limit, and its loss after a restart", async (t) => {
  const limits = ['--backlog-bytes', '1MiB', '--retention-bytes', '256KiB']
  const { cluster, connection, start, doctor, untilDoctorSays, metrics } = await setUp(t, ...limits)
  await (await connection.consume('orders', { group: 'billing' }, () => undefined)).stop()
  const publish = async (count: number): Promise<void> => {
    for (let k = 0; k < count; k++) await connection.send({ text: 'x'.repeat(100_000) }, { topic: 'orders' })
  }
  await publish(9)
  await untilDoctorSays(
    /the group billing may soon lose 9 messages: its backlog is near the limit of 1(\.0)? MiB/,
  )
  t.notRegex(await doctor(), /dropped/)
  t.regex(await metrics(), /^jwp_backlogs_near_limit{limit="bytes"} 1$/m)
  t.notRegex(await metrics(), /^jwp_last_loss_age_seconds/m)

  await publish(9)
  const loss = /dropped up to \d+ messages .* a backlog exceeded --backlog-bytes/
  await untilDoctorSays(loss)
  cluster.server('a').child.kill('SIGTERM')
  await cluster.server('a').ended
  await start()
  await untilDoctorSays(loss)
  t.regex(await metrics(), /^jwp_last_loss_age_seconds{cause="backlog-bytes"} [\d.]+$/m)
})

test('dead letters are reported', async (t) => {
  const { connection, untilDoctorSays, metrics } = await setUp(t)
  await connection.consume('mail', { group: 'mailer', maxAttempts: 1 }, () =>
    Promise.reject(new Error('no relay')),
  )
  await connection.send({}, { topic: 'mail' })
  await untilDoctorSays(/the group mailer has 1 dead letter.*\n.*jwp groups retry mailer/)
  t.regex(await metrics(), /^jwp_group_kept_dead_letters{group="mailer"} 1$/m)
})

test('a nearly full retained store is reported before it refuses a message', async (t) => {
  const { connection, doctor, metrics } = await setUp(t, '--retained-bytes', '2MiB')
  for (let k = 0; k < 17; k++)
    await connection.send({ image: 'x'.repeat(100_000) }, { topic: `cameras/${k}`, retain: true })
  t.regex(await doctor(), /the quota retained-bytes is 81% full.*\n.*raise --retained-bytes/)
  t.regex(await metrics(), /^jwp_quota_refusals_total{quota="retained-bytes"} 0$/m)
})
