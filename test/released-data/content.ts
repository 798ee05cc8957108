/** Asserts, as clients see it, that running servers have everything that a fixture's manifest lists. */
import { connect, type ConnectOptions, type Connection } from '@jwp/client'
import { eventually } from '@jwp/transport'
import type { ExecutionContext } from 'ava'
import { LineClient, type Line } from '../support/line-client.js'
import { assertLevel3 } from './level-3.js'
import { assertLevel4 } from './level-4.js'
import { assertLevel5 } from './level-5.js'
import { assertLevel6, assertLevel6Sessions } from './level-6.js'
import { assertLevel7 } from './level-7.js'
import type { Unpacked } from './unpacked.js'

const last = { text: 'after the upgrade' }
const asZoes = (activity: object): object => ({ ...activity, authenticated_user: 'zoë' })
const textOf = (line: Line): unknown => (line['activity'] as Line)['text']

export class Content {
  readonly #t: ExecutionContext
  readonly #fixture: Unpacked
  readonly #servers: readonly string[]

  constructor(t: ExecutionContext, fixture: Unpacked, servers = fixture.manifest.servers) {
    this.#t = t
    this.#fixture = fixture
    this.#servers = servers
  }

  async assertFolder(): Promise<void> {
    const { delivered, queued } = this.#fixture.manifest
    await this.#assertSession()
    const activities = [...delivered.map((line) => line['activity']), ...[...queued, last].map(asZoes)]
    await this.#assertSavedSession(activities)
    await this.#assertShared(activities)
    await this.#assertLevels(false)
  }

  /** A backup has neither sessions nor a queue. */
  async assertBackup(): Promise<void> {
    const [zoe] = await this.#login('zoë')
    zoe.send({ command: 'ACTIVITY_MESSAGE', activity: last })
    await this.#assertShared([
      ...this.#fixture.manifest.delivered.map((line) => line['activity']),
      asZoes(last),
    ])
    await this.#assertLevels(true)
  }

  async #assertLevels(isRestored: boolean): Promise<void> {
    const { hasLevel3, hasLevel4, hasLevel5, hasLevel7, expiredLogin, accounts } = this.#fixture.manifest
    const port = this.#port()
    const jwp = (...argv: string[]) => this.#fixture.jwp(...argv, '-rp', String(port))
    if (hasLevel3 === true) await assertLevel3(this.#t, port, jwp, isRestored)
    if (hasLevel4 === true)
      await assertLevel4(this.#t, await this.#connect({ username: 'ann', secret: accounts['ann']! }), jwp)
    if (hasLevel5 === true) await assertLevel5(this.#t, await this.#connect({}), jwp)
    if (hasLevel7 === true) await assertLevel7(this.#t, port, isRestored)
    if (expiredLogin === undefined) return
    await assertLevel6(this.#t, await this.#connect({ username: 'ann', secret: accounts['ann']! }))
    if (!isRestored) await assertLevel6Sessions(this.#t, port, expiredLogin)
  }

  async #assertShared(activities: readonly unknown[]): Promise<void> {
    const t = this.#t
    const { hasTopics, hasLevel2 } = this.#fixture.manifest
    // Log in at the server that lagged behind, if the fixture has one.
    const [ann] = await this.#login('ann', {}, this.#servers.at(-1))
    t.deepEqual(
      (await broadcasts(ann)).map((line) => line['activity']),
      activities,
    )
    const [, wrong] = await this.#login('ann', { secret: hasLevel2 ? 'correct horse' : 'wrong' })
    t.is(wrong['command'], 'LOGIN_FAILED')
    if (hasTopics) {
      const lamp = await first((await this.#connect({})).subscribe('lamp'))
      t.deepEqual([lamp.activity['is'], lamp.past], ['on', 'retained'])
      const port = String(this.#port())
      t.regex(await this.#fixture.jwp('access', 'list', '-rp', port), /deny publish secret\/#/)
    }
    if (hasLevel2) {
      const [, banned] = await this.#login('mallory', { secret: 'mallory' })
      t.regex(String(banned['info']), /banned/)
      const secret = this.#fixture.manifest.accounts['ann']!
      const phone = await this.#connect({ username: 'ann', secret, device: 'phone' })
      t.deepEqual(phone.durable, ['mail/ann'])
      t.is((await first(phone.subscribe('mail/ann', { durable: true }))).activity['text'], 'a letter')
    }
  }

  /** The publisher's session resumes at its stored cursor, and a message that it repeats is not published again. */
  async #assertSession(): Promise<void> {
    const t = this.#t
    const { login, delivered, confirmed, queued } = this.#fixture.manifest
    const resume = { session: login['session'], publisher: login['publisher'] }
    const [zoe, answer] = await this.#login('zoë', { features: ['ack', 'resume'], resume })
    t.is(answer['command'], 'LOGIN_SUCCESS', JSON.stringify(answer))
    const sent = delivered.length + queued.length
    await eventually('the queue is delivered', () => zoe.lines.some((line) => line['n'] === sent))
    zoe.send({ command: 'ACTIVITY_MESSAGE', id: sent, activity: { text: 'a duplicate' } })
    zoe.send({ command: 'ACTIVITY_MESSAGE', id: sent + 1, activity: last })
    const lines = await broadcasts(zoe)
    const replayed = delivered.slice(confirmed)
    // The comparison includes epoch, index, timestamp, publisher and sequence number.
    t.deepEqual(lines.slice(0, replayed.length), replayed)
    t.deepEqual(
      lines.slice(replayed.length).map((line) => line['activity']),
      [...queued, last].map(asZoes),
    )
    t.true(Number(lines.at(-1)!['timestamp']) > Number(delivered.at(-1)!['timestamp']))
  }

  async #assertSavedSession(activities: readonly unknown[]): Promise<void> {
    const { savedSession } = this.#fixture.manifest
    if (savedSession === undefined) return
    const received: unknown[] = []
    for await (const { activity } of await this.#connect({ resume: savedSession, broadcasts: true })) {
      received.push(activity)
      if (activity['text'] === last.text) break
    }
    this.#t.deepEqual(received, activities)
  }

  async #login(username: string, fields: object = {}, server?: string): Promise<[LineClient, Line]> {
    const client = new LineClient(this.#t, this.#port(server))
    const secret = this.#fixture.manifest.accounts[username]
    return [client, await client.ask({ command: 'LOGIN', username, secret, ...fields })]
  }

  async #connect(options: Partial<ConnectOptions>): Promise<Connection> {
    const connection = await connect({
      servers: [`localhost:${this.#port()}`],
      broadcasts: false,
      ...options,
    })
    this.#t.teardown(() => connection.close({ now: true }))
    return connection
  }

  /** Default: the server that the fixture's clients used. */
  #port(server = this.#servers[1] ?? this.#servers[0]!): number {
    return this.#fixture.cluster.server(server).port
  }
}

/** All broadcasts up to `last`. */
async function broadcasts(client: LineClient): Promise<Line[]> {
  const lines = [await client.take('ACTIVITY_BROADCAST')]
  while (textOf(lines.at(-1)!) !== last.text) lines.push(await client.take('ACTIVITY_BROADCAST'))
  return lines
}

async function first<Item>(items: AsyncIterable<Item>): Promise<Item> {
  for await (const item of items) return item
  throw new Error('the subscription ended without a message')
}
