/**
 * `jwp users` and `jwp log` on real servers: a change at one server applies at the other, and is logged with its
 * author.
 */
import test from 'ava'
import { connect, LoginFailed, register, SecretNotChanged } from '@jwp/client'
import { freePorts } from '@jwp/transport'
import { JwpSession } from './support/jwp-session.js'

test('jwp users lists, disconnects and deletes users and resets passwords; the log names the author, and clients get the reason', async (t) => {
  const jwp = new JwpSession()
  t.teardown(() => jwp.close())
  const [port, other, clock] = await freePorts(3)
  const flags = `--clock localhost:${clock}`
  await jwp.startUntil(`server -lp ${port} -ms aaa ${flags}`, /became root/)
  await jwp.startUntil(`server -lp ${other} -rp ${port} -ms bbb ${flags}`, /attached to/)
  const servers = [`localhost:${other}`]
  await register({ servers, username: 'ann', secret: 'horse' })
  const ann = await connect({ servers, username: 'ann', secret: 'horse', device: 'phone' })
  t.teardown(() => ann.close({ now: true }))
  t.regex(
    (await jwp.run('users')).stdout,
    new RegExp(`^ann +phone +at localhost:${other} +since \\S+Z +from \\S+`),
  )
  await t.throwsAsync(ann.changeSecret('guess', 'battery'), { instanceOf: SecretNotChanged })
  await ann.changeSecret('horse', 'battery')
  await ann.send({ text: 'still here' })
  const ended = new Promise((resolve) => ann.once('closed', resolve))
  const banned = await jwp.run(`users ban ann --reason spam --as bob -rp ${port}`)
  t.regex(banned.stdout, /^done: applies after log index \d+\n$/)
  const why = (await ended) as Error
  t.deepEqual([why instanceof LoginFailed, why.message], [true, 'ann is banned: spam'])
  t.regex((await jwp.run('users show ann')).stdout, /^ann +banned: spam, away\n.*phone +away since/)
  t.is((await jwp.run('users')).stdout, 'no users online\n')
  t.is((await jwp.run('users unban ann')).exitCode, 0)
  const given = await jwp.run(`users passwd ann -rp ${other}`)
  const [, secret] = /^new password for ann: (\S+)\n$/.exec(given.stderr)!
  const again = await connect({ servers, username: 'ann', secret })
  await again.close()
  t.is((await jwp.run('users delete ann')).exitCode, 0)
  await t.throwsAsync(connect({ servers, username: 'ann', secret }), { message: 'ann is not registered' })
  const admin = (await jwp.run('log --admin')).stdout.trimEnd().split('\n')
  t.regex(admin[0]!, /^\d+ \S+Z the root: level 7$/)
  t.regex(admin[1]!, /^\d+ \S+Z bob: ban ann: spam$/)
  t.deepEqual(
    admin.map((line) => line.split(': ').slice(1).join(': ')),
    ['level 7', 'ban ann: spam', 'unban ann', 'passwd ann', 'delete ann'],
  )
  t.regex((await jwp.run('log')).stdout, /activity by \S+: \{"text":"still here"/)
  const unknown = await jwp.run('users ban nobody')
  t.deepEqual([unknown.exitCode, /nobody is not registered/.test(unknown.stderr)], [1, true])
  t.is((await jwp.run('users ban ann --operator-token guess')).exitCode, 4)
  t.is((await jwp.run('users eat ann')).exitCode, 2)
})
