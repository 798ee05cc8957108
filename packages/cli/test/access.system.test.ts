/** `jwp access` on a real server: only a holder of the operator token may change rules. */
import test from 'ava'
import { freePorts } from '@jwp/transport'
import { JwpSession } from './support/jwp-session.js'

test('jwp access adds, lists and removes rules on a local server without being given a token', async (t) => {
  const jwp = new JwpSession()
  t.teardown(() => jwp.close())
  const [port, clock] = await freePorts(2)
  await jwp.startUntil(`server -lp ${port} --clock localhost:${clock}`, /became root/)
  t.is((await jwp.run('access list')).stdout, 'no ACL rules\n')
  const denied = await jwp.run(`access deny publish news/# --who user:aaron -rp ${port}`)
  t.regex(denied.stdout, /^done: applies after log index \d+\n$/)
  t.is((await jwp.run('access list')).stdout, 'deny publish news/# --who user:aaron\n')
  t.is((await jwp.run('access reset publish news/# --who user:aaron')).exitCode, 0)
  t.is((await jwp.run('access list --json')).stdout, '{"rules":[]}\n')
  const guessed = await jwp.run('access deny publish news --operator-token guess')
  t.deepEqual([guessed.exitCode, /wrong operator token/.test(guessed.stderr)], [4, true])
  const wrong = await jwp.run('access deny eat news')
  t.is(wrong.exitCode, 2)
})

test('jwp access lists ACL rules as they were typed, including placeholders, --literal and reserved filters', async (t) => {
  const jwp = new JwpSession()
  t.teardown(() => jwp.close())
  const [port, clock] = await freePorts(2)
  await jwp.startUntil(`server -lp ${port} --clock localhost:${clock}`, /became root/)
  const rules = [
    'allow publish dev/{user}/# --who users',
    'deny publish dev/{user}/# --who users --literal',
    'allow subscribe $presence --who users',
    'allow group mailer --who user:backend',
  ]
  for (const rule of rules) t.is((await jwp.run(`access ${rule}`)).exitCode, 0)
  t.is((await jwp.run('access list')).stdout, `${rules.join('\n')}\n`)
  const { exitCode, stderr } = await jwp.run('access allow publish dev/%u/# --who users')
  t.deepEqual([exitCode, /write \{user\} as a whole level/.test(stderr)], [2, true])
})
