/** The data of feature level 4 in a fixture: ACL rules with placeholders, for `users` and for group names. */
import type { Connection } from '@jwp/client'
import type { ExecutionContext } from 'ava'
import { sets, type DataSet, type Operate } from './level-3.js'

export async function writeLevel4(jwp: Operate, set: DataSet): Promise<void> {
  await jwp('access', 'deny', 'publish', `${set}/about/{user}`, '--who', 'users')
  await jwp('access', 'deny', 'group', `${set}-billing`)
}

export async function assertLevel4(t: ExecutionContext, ann: Connection, jwp: Operate): Promise<void> {
  const rules = await jwp('access', 'list')
  for (const set of sets) {
    t.like(await t.throwsAsync(ann.send({}, { topic: `${set}/about/ann` })), { reason: 'forbidden' })
    await t.notThrowsAsync(ann.send({}, { topic: `${set}/about/zoë` }))
    t.regex(rules, new RegExp(`deny group ${set}-billing`))
  }
}
