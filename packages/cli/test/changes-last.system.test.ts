/** Operators' changes survive a restart, and a backup and restore. */
import { join } from 'node:path'
import test from 'ava'
import { connect, register } from '@jwp/client'
import { freePorts } from '@jwp/transport'
import { JwpSession } from './support/jwp-session.js'

test('bans, passwords, the feature level and the audit log survive a restart and a restore', async (t) => {
  const jwp = new JwpSession()
  t.teardown(() => jwp.close())
  const [port, other, clock] = (await freePorts(3)) as [number, number, number]
  const start = (at: number) =>
    jwp.startUntil(
      `server -lp ${at} --clock localhost:${clock} --data ${join(jwp.folder, `data-${at}`)}`,
      /became root/,
    )
  const first = await start(port)
  for (const username of ['ann', 'bob'])
    await register({ servers: [`localhost:${port}`], username, secret: 'old' })
  const ann = jwp.start(`sub news -rp ${port} -u ann -s old`)
  await jwp.runUntil('users', /^ann/)
  for (const change of ['level 8', 'users ban ann', 'users passwd bob --new-secret new'])
    t.is((await jwp.run(`${change} --as eve`)).exitCode, 0)
  t.like(await ann.ended, { exitCode: 4, stderr: 'error: ann is banned\n' })
  const backup = join(jwp.folder, 'backup')
  await jwp.run(`backup ${backup}`)
  await jwp.run(`restore ${backup} --data ${join(jwp.folder, `data-${other}`)}`)
  first.child.kill('SIGKILL')
  await first.ended

  for (const at of [port, other]) {
    await start(at)
    await jwp.runUntil(`log --admin -rp ${at}`, /eve: level 8\n.*eve: ban ann\n.*eve: passwd bob\n$/)
    t.regex((await jwp.run(`level -rp ${at}`)).stdout, /at feature level 8/)
    const logIn = (username: string, secret: string) =>
      connect({ servers: [`localhost:${at}`], username, secret })
    await t.throwsAsync(logIn('ann', 'old'), { message: 'ann is banned' })
    await t.throwsAsync(logIn('bob', 'old'), { name: 'LoginFailed' })
    await (await logIn('bob', 'new')).close()
  }
})
