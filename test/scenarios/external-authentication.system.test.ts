/** External authentication at real servers: an account program and signed tokens. */
import { generateKeyPairSync, sign, type KeyObject } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect, inboxOf, LoginFailed, register } from '@jwp/client'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { RealCluster } from '../support/real-cluster.js'

/** Accepts `ann`, and accepts `brief` for one second at a time. Hangs for `slow`, and prints garbage for `odd`. */
const program = `
while read -r question; do
  case "$question" in
    *slow*) sleep 600 ;;
    *Bob@work*) echo '{"allowed":true,"username":"bob"}' ;;
    *odd*) echo nonsense ;;
    *brief*) echo '{"allowed":true,"seconds":1}' ;;
    *annann*) echo '{"allowed":true,"permissions":[{"may":"publish","filter":"news/#","verdict":"deny"}]}' ;;
    *) echo '{"allowed":false,"info":"nobody knows you"}' ;;
  esac
done
`

test('an account program authenticates users, and a hang or malformed answer blocks no other login', async (t) => {
  const cluster = new RealCluster(t)
  const file = join(cluster.folder, 'who.sh')
  writeFileSync(file, program)
  const { port } = await cluster.startServer('a', undefined, [
    ...['--auth-command', `sh ${file}`, '--auth-timeout', '500ms'],
  ])
  const servers = [`localhost:${port}`]
  const ann = await connect({ servers, username: 'ann', secret: 'annann' })
  await ann.send({ text: 'hello' })
  await t.throwsAsync(ann.send({ text: 'no' }, { topic: 'news/a' }), { message: /may not publish/ })
  await t.throwsAsync(connect({ servers, username: 'bob', secret: 'x' }), {
    instanceOf: LoginFailed,
    message: /nobody knows you/,
  })
  const hanging = connect({ servers, username: 'slow', secret: 'x', withinMs: 1_500 })
  const other = await connect({ servers, username: 'ann', secret: 'annann' })
  await t.throwsAsync(hanging, { message: /the authentication backend is unavailable, try again/ })
  await t.throwsAsync(connect({ servers, username: 'odd', secret: 'x', withinMs: 500 }), {
    message: /backend (timed out|is unavailable), try again/,
  })
  t.regex(cluster.logs(), /new logins are failing: the authentication backend is unavailable \(it timed out/)
  t.false(cluster.logs().includes('annann'))
  await Promise.all([ann.close(), other.close()])
})

test('the library renews an expiring login without losing messages', async (t) => {
  const cluster = new RealCluster(t)
  const file = join(cluster.folder, 'who.sh')
  writeFileSync(file, program)
  const { port } = await cluster.startServer('a', undefined, ['--auth-command', `sh ${file}`])
  let logins = 0
  const secret = (): string => `secret ${++logins}`
  const brief = await connect({ servers: [`localhost:${port}`], username: 'brief', secret })
  while (logins < 3) await brief.send({ logins })
  await brief.close()
  t.pass()
})

test('a client can log in with only a signed token', async (t) => {
  const cluster = new RealCluster(t)
  const { publicKey, privateKey } = generateKeyPairSync('ed25519')
  const file = join(cluster.folder, 'issuer.pem')
  writeFileSync(file, publicKey.export({ type: 'spki', format: 'pem' }))
  const { port } = await cluster.startServer('a', undefined, ['--auth-jwt-key', file])
  const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')
  const tokenFor = (seconds: number): string => {
    const said = `${part({ alg: 'EdDSA' })}.${part({ sub: 'ann', exp: Math.floor(Date.now() / 1_000) + seconds })}`
    return `${said}.${sign(null, Buffer.from(said), privateKey).toString('base64url')}`
  }
  const ann = await connect({ servers: [`localhost:${port}`], token: tokenFor(600) })
  t.is(ann.username, 'ann')
  await ann.send({ text: 'hello' })
  await ann.close()

  const client = cluster.start('client', port, ['client', '-rp', String(port)], {
    JWP_CLIENT_TOKEN: tokenFor(60),
  })
  client.child.stdin!.end('{"text":"by token"}\n')
  t.is(await client.ended, 0, client.printed())
  const late = cluster.start('late', port, ['client', '-rp', String(port)], {
    JWP_CLIENT_TOKEN: tokenFor(-60),
  })
  t.is(await late.ended, 4)
  t.regex(late.printed(), /the token is not good: it has expired/)
})

function programFlags({ folder }: RealCluster): string[] {
  const file = join(folder, 'who.sh')
  writeFileSync(file, program)
  return ['--auth-command', `sh ${file}`]
}

/** What `jwp users` prints at server a. */
async function users(cluster: RealCluster, ...words: string[]): Promise<string> {
  const { port } = cluster.server('a')
  const command = cluster.start('users', port, ['users', ...words, '-rp', String(port)])
  await command.ended
  return command.printed()
}

test('operators can list, kick and ban external users, but their accounts cannot be changed in the cluster', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startServer('a', undefined, programFlags(cluster))
  const { port } = await cluster.startServer('b', 'a', programFlags(cluster))
  const login = { servers: [`localhost:${port}`], username: 'ann', secret: 'annann', device: 'phone' }
  const ann = await connect(login)
  await t.throwsAsync(ann.changeSecret('annann', 'other'), { message: /is kept elsewhere/ })
  t.regex(await users(cluster, 'show', 'ann'), /phone/)
  t.regex(await users(cluster, 'delete', 'ann'), /is kept elsewhere/)
  await users(cluster, 'kick', 'ann')
  t.regex(await eventually('ann is kicked', () => ann.error?.message), /an operator has ended/)
  const again = await connect(login)
  await users(cluster, 'ban', 'ann')
  t.regex(await eventually('ann is banned', () => again.error?.message), /ann is banned/)
  await t.throwsAsync(connect(login), { instanceOf: LoginFailed, message: /ann is banned/ })
  t.regex(await users(cluster, 'list', '--all'), /ann.*banned/)
  await users(cluster, 'unban', 'ann')
  await (await connect({ ...login, servers: [`localhost:${cluster.server('a').port}`] })).close()
})

test("a deleted username passes to its external user, who gets new messages but none of the old account's", async (t) => {
  const cluster = new RealCluster(t)
  const a = await cluster.startServer('a')
  await register({ servers: [`localhost:${a.port}`], username: 'ann', secret: 'old' })
  const b = await cluster.startServer('b', 'a', [...programFlags(cluster), '--anonymous', 'allow'])
  const topic = inboxOf('ann')
  const writer = await connect({ servers: [`localhost:${b.port}`] })
  await writer.send({ text: 'for the old ann' }, { topic })
  await users(cluster, 'delete', 'ann')
  // Once this message is acknowledged, b has applied the deletion.
  await writer.send({})
  const login = { servers: [`localhost:${b.port}`], username: 'ann', secret: 'annann' }
  await (await connect(login)).close()
  await writer.send({ text: 'for the new ann' }, { topic })
  const ann = await connect(login)
  const inbox = ann.subscribe(topic, { from: { last: 9 } })
  await ann.send({ text: 'the end' }, { topic })
  for await (const { activity } of inbox) {
    t.is(activity['text'], 'for the new ann')
    break
  }
  await Promise.all([ann.close(), writer.close()])
})

async function publish(port: number, authorization: string): Promise<string> {
  const headers = { authorization, 'content-type': 'application/json', 'idempotency-key': 'once' }
  const answer = await fetch(`http://localhost:${port}/publish`, { method: 'POST', headers, body: '{}' })
  return `${answer.status} ${await answer.text()}`
}

test('an Idempotency-Key holds across a username alias and a renewed token, and SIGHUP reloads the JWT keys', async (t) => {
  const cluster = new RealCluster(t)
  const file = join(cluster.folder, 'issuer.pem')
  const newKey = (): KeyObject => {
    const { publicKey, privateKey } = generateKeyPairSync('ed25519')
    writeFileSync(file, publicKey.export({ type: 'spki', format: 'pem' }))
    return privateKey
  }
  const bearer = (key: KeyObject, sub = 'ann'): string => {
    const parts = [{ alg: 'EdDSA' }, { sub, exp: 2 ** 33 }]
    const said = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')
    return `Bearer ${said}.${sign(null, Buffer.from(said), key).toString('base64url')}`
  }
  const old = newKey()
  const { port, child } = await cluster.startServer('a', undefined, [
    ...programFlags(cluster),
    '--auth-jwt-key',
    file,
  ])
  const hangUp = async (words: RegExp): Promise<void> => {
    child.kill('SIGHUP')
    await eventually(`the log says ${words}`, () => words.exec(cluster.logs()) ?? undefined)
  }
  t.regex(await publish(port, `Basic ${btoa('Bob@work:x')}`), /^200/)
  const first = await publish(port, bearer(old))
  t.regex(first, /^200/)
  t.not(await publish(port, bearer(old, 'cleo')), first)
  writeFileSync(file, '{"keys":[]}')
  await hangUp(/JWT keys not reloaded/)
  t.is(await publish(port, bearer(old)), first)
  const next = newKey()
  await hangUp(/reloaded the JWT keys/)
  t.is(await publish(port, bearer(next)), first)
  t.regex(await publish(port, bearer(old)), /^401 the token is not good/)
})
