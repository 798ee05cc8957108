/** ACL rules as operators type them, on the command line, in a file and in the operator API. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from '@jwp/client'
import test, { type ExecutionContext } from 'ava'
import { RealCluster } from '../support/real-cluster.js'

async function start(t: ExecutionContext) {
  const cluster = new RealCluster(t, { environment: { JWP_OPERATOR_TOKEN: 'token' } })
  const { port } = await cluster.startServer('a')
  const jwp = async (...argv: string[]): Promise<string> => {
    const command = cluster.start('tool', 0, [...argv, '-rp', String(port)])
    return `${await command.ended} ${command.printed()}`
  }
  const post = async (path: string, body: object): Promise<string> => {
    const request = { method: 'POST', headers: { authorization: 'Bearer token' }, body: JSON.stringify(body) }
    const response = await fetch(`http://localhost:${port}${path}`, request)
    return `${response.status} ${await response.text()}`
  }
  const deny = (who: string, filter: string, more = {}): Promise<string> =>
    post('/access', { verdict: 'deny', may: 'publish', filter, who, ...more })
  const apply = (who: string): Promise<string> => {
    const file = join(cluster.folder, 'acl.yaml')
    writeFileSync(file, `rules:\n- { verdict: Deny, may: publish, filter: file,\n    who: '${who}' }\n`)
    return jwp('access', 'apply', file)
  }
  const addUser = (username: string): Promise<string> =>
    post('/users', { does: 'add', username, secret: 'secret' })
  await addUser('lamp')
  return { port, jwp, deny, apply, addUser }
}

test('a deny rule with stray spaces and capitals stops its user, however it was made', async (t) => {
  const { port, jwp, deny, apply } = await start(t)
  t.regex(await apply('user: lamp'), /^0 \+ deny publish file --who user:lamp\n/)
  t.is(await apply('user:lamp '), '0 no changes\n')
  t.regex(await jwp('access', 'DENY', 'Publish', 'flag', '--who', 'user: lamp'), /^0 done/)
  t.regex(await deny('User: lamp ', 'api', { verdict: 'DENY', may: 'Publish' }), /^200 /)
  const lamp = await connect({ servers: `localhost:${port}`, username: 'lamp', secret: 'secret' })
  t.teardown(() => lamp.close({ now: true }))
  for (const topic of ['file', 'flag', 'api'])
    await t.throwsAsync(lamp.send({}, { topic }), { message: /may not publish/ })
  await lamp.send({}, { topic: 'other' })
})

test('a list of users is refused everywhere, and a name with a comma is not', async (t) => {
  const { jwp, deny, apply, addUser } = await start(t)
  for (const who of ['user:lamp, user:door', 'user:door,lamp']) {
    t.regex(await apply(who), /^2 error: .*acl\.yaml, line 3: who: a rule is for one principal/)
    t.regex(
      await jwp('access', 'deny', 'publish', 'a', '--who', who),
      /^2 error: a rule is for one principal/,
    )
    t.regex(await deny(who, 'a'), /^400 .*a rule is for one principal/s)
  }
  t.is(await jwp('access', 'list'), '0 no ACL rules\n')
  t.regex(await apply('user:Doe, Jane'), /^0 (?=.*"Doe, Jane" is taken as one user name)(?=.*done: 1 added)/s)
  t.is(await apply('user:"Doe, Jane"'), '0 no changes\n')
  await addUser('lamp, hall')
  t.regex(await apply('user:lamp, hall'), /^0 (?!.*warning).*done: 1 added/s)
  t.regex(await deny('user:lamp, hall', 'a'), /^200 /)
})

test('a new deny rule for a name that is not registered gets a warning', async (t) => {
  const { jwp, apply } = await start(t)
  for (const name of ['lamp door', 'Lamp', 'user:lamp']) {
    const warning = new RegExp(`^0 .*warning: no registered user is named "${name}"`, 's')
    t.regex(await apply(`user:${name}`), warning)
    t.is(await apply(`user:${name}`), '0 no changes\n')
    t.regex(await jwp('access', 'deny', 'publish', 'a', '--who', `user:${name}`), warning)
  }
  t.regex(await jwp('access', 'deny', 'publish', 'a', '--who', 'user:lamp'), /^0 done[^\n]*\n$/)
})

test('a mistyped rule that an earlier release has stored can be listed, removed and corrected', async (t) => {
  const { jwp, deny, apply } = await start(t)
  for (const filter of ['api', 'file', 'flag']) await deny('user: lamp', filter, { exact: true })
  t.regex(await jwp('access', 'reset', 'publish', 'flag', '--who', 'user: lamp'), /^0 done/)
  t.regex(await deny('user: lamp', 'api', { verdict: 'default' }), /^200 /)
  t.is(await jwp('access', 'list'), '0 deny publish file --who user:" lamp"\n')
  t.regex(await apply('user: lamp'), /done: 1 added, 0 changed, 1 removed/)
  // The `jwp access apply` of earlier releases reserves a group's name like this.
  t.regex(await deny('user:anonymous', 'mailer', { verdict: 'allow', may: 'group' }), /^200 /)
})

test('a valid filter that was probably mistyped gets a warning', async (t) => {
  const { jwp } = await start(t)
  for (const [filter, says] of [
    ['news/a ', /outer spaces/],
    ['news/a, news/b', /not a list/],
    ['dev/${SITE}/#', /variables are not expanded/],
    ['hall\u00a0lamp', /a non-breaking space/],
  ] as const)
    t.regex(await jwp('access', 'deny', 'publish', filter), says)
})
