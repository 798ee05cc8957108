/** Chromium's own EventSource and fetch: under balancing, behind nginx with TLS, from another origin, across failovers. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { register } from '@jwp/client'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import type { Page } from 'playwright-core'
import { TestAuthority } from '#certificates'
import { startChromium } from '../support/chromium.js'
import { startNginx } from '../support/nginx.js'
import { RealCluster } from '../support/real-cluster.js'

/** An empty page on an origin of its own, and three servers that allow it. */
async function startAll(t: ExecutionContext): Promise<{ cluster: RealCluster; page: Page }> {
  const site = createServer((_, response) =>
    response.writeHead(200, { 'content-type': 'text/html' }).end('<p>'),
  )
  await once(site.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => void site.close())
  const origin = `http://127.0.0.1:${(site.address() as AddressInfo).port}`
  const cluster = new RealCluster(t)
  cluster.balance = true
  await cluster.startClock()
  const flags = ['--allow-origin', `${origin}/`]
  await cluster.startServer('a', undefined, flags)
  await Promise.all(['b', 'c'].map((letter) => cluster.startServer(letter, 'a', flags)))
  const page = await (await startChromium(t)).newPage({ ignoreHTTPSErrors: true })
  await page.goto(origin)
  await page.evaluate(`
    globalThis.streams = []
    globalThis.listen = (url) => new Promise((resolve) => {
      const source = new EventSource(url)
      const stream = { got: [], opens: 0 }
      streams.push(stream)
      source.onmessage = ({ data }) => stream.got.push(JSON.parse(data).activity.n)
      source.onopen = () => resolve(++stream.opens)
    })`)
  return { cluster, page }
}

async function publish(cluster: RealCluster, letter: string, topic: string, n: number): Promise<void> {
  const url = `http://localhost:${cluster.server(letter).port}/publish?topic=${topic}`
  const answer = await fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: `{"n":${n}}`,
  })
  if (!answer.ok) throw new Error(await answer.text())
}

const untilLast = (page: Page, n: number): Promise<{ got: number[]; opens: number }[]> =>
  eventually(`every stream has message ${n}`, async () => {
    const streams = await page.evaluate<{ got: number[]; opens: number }[]>('streams')
    return streams.every(({ got }) => got.includes(n)) ? streams : undefined
  })

test.serial('five EventSources at one of three servers stay there and get every message', async (t) => {
  const { cluster, page } = await startAll(t)
  for (let k = 0; k < 5; k++)
    await page.evaluate(`listen('http://localhost:${cluster.server('a').port}/events?subscribe=news')`)
  await eventually('the other servers could have taken some', async () => {
    const { clients } = (await cluster.status('a'))!
    return clients === 5 || undefined
  })
  const numbers = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
  for (const n of numbers) await publish(cluster, 'b', 'news', n)
  t.deepEqual(await untilLast(page, 10), Array(5).fill({ got: numbers, opens: 1 }))
})

test.serial(
  'behind nginx with TLS, streams miss and repeat nothing when their server is killed',
  async (t) => {
    const { cluster, page } = await startAll(t)
    const authority = new TestAuthority()
    t.teardown(() => authority.end())
    const base = `https://localhost:${await startNginx(cluster, { letters: ['b', 'c'], certificate: authority.issue() })}`
    await publish(cluster, 'a', 'old', 1)
    await publish(cluster, 'a', 'old', 2)
    // Open each query twice, so that both servers have one. No stream gets a live message before the failover.
    for (const query of ['subscribe=quiet', 'subscribe=quiet&subscribe=old&last=5'])
      for (let k = 0; k < 2; k++) await page.evaluate(`listen('${base}/events?${query}')`)
    await page.waitForFunction('streams.slice(2).every(({ got }) => got.length === 2)')
    await cluster.kill('b')
    await publish(cluster, 'a', 'quiet', 3)

    await register({ servers: [`localhost:${cluster.server('a').port}`], username: 'ann', secret: 'sesame' })
    const post = (password: string): Promise<number> =>
      page.evaluate(`fetch('${base}/publish?topic=quiet', {
      method: 'POST',
      body: '{"n":4}',
      headers: { 'content-type': 'application/json', 'idempotency-key': 'k', authorization: 'Basic ' + btoa('ann:${password}') },
    }).then(({ status }) => status)`)
    t.is(await post('wrong'), 401)
    t.is(await post('sesame'), 200)

    const streams = await untilLast(page, 4)
    t.deepEqual(
      streams.map(({ got }) => got.join()),
      ['3,4', '3,4', '1,2,3,4', '1,2,3,4'],
    )
    t.deepEqual([streams[0]!.opens + streams[1]!.opens, streams[2]!.opens + streams[3]!.opens], [3, 3])
  },
)

test.serial('the live page keeps running after a topic with a Unicode line separator', async (t) => {
  const { cluster, page } = await startAll(t)
  await page.goto(`http://localhost:${cluster.server('a').port}/tree`)
  await eventually('the page shows the topic', async () => {
    await publish(cluster, 'a', 'odd%E2%80%A8topic', 1)
    return (await page.textContent('body'))?.includes('odd') || undefined
  })
  await cluster.startServer('d', 'a', ['--name', 'latecomer'])
  await t.notThrowsAsync(page.getByText('latecomer').first().waitFor())
})
