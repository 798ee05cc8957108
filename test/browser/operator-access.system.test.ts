/** Access control for the Clients, Topics and Groups views, and how their requests reach a server. */
import { eventually, freePortRange } from '@jwp/transport'
import test from 'ava'
import { TestAuthority } from '#certificates'
import { startChromium } from '../support/chromium.js'
import { HideableTabs } from '../support/hideable-tabs.js'
import { startNginx } from '../support/nginx.js'
import { callApi, operatorFlags, operatorToken } from '../support/operator-api.js'
import { RealCluster } from '../support/real-cluster.js'
import { mqttAt } from '../support/request-clients.js'
import { button, go, link, openPage, region, startCluster } from './operator-page.js'

const loginUrlOf = (process: { printed: () => string }): Promise<string> =>
  eventually('the URL is printed', () => /http:\S+#code=[\w-]+/.exec(process.printed())?.[0])

test.serial(
  'status-only access shows just the server tree, and the page exchanges an operator token for its own access pass',
  async (t) => {
    const { cluster, a } = await startCluster(t)
    const flags = [...operatorFlags, '--http-token', 'status-only']
    const { port: c } = await cluster.startServer('c', 'a', flags)
    await mqttAt(t, a, 'lamps/#', { clientId: 'lamp' })
    const browser = await startChromium(t)

    const local = await openPage(browser, `http://localhost:${a}/tree#clients`)
    await local.page.getByText('jwp dashboard --operator --open').waitFor()
    await local.page.getByText('Healthy').waitFor()
    t.deepEqual(local.requests, [], 'without a credential it does not ask')
    const { code } = await callApi<{ code: string }>(a, '/tree/code', { operator: true })
    await go(local.page, `#code=${code}`)
    await region(local.page, 'All servers').waitFor()
    await link(local.page, 'Clients').click()
    await link(local.page, 'lamp').waitFor()

    const { page, requests } = await openPage(browser, `http://localhost:${c}/tree`)
    await page.getByLabel('Token').fill('status-only')
    await button(page, 'Show the tree').click()
    await page.getByText('Healthy').waitFor()
    for (const view of ['Groups', 'Topics', 'Clients']) {
      await link(page, view).click()
      await page.getByText("The server refused this tab's credential").waitFor()
    }
    await page.getByLabel('Operator token').fill('status-only')
    await button(page, 'Log in').click()
    await page.getByRole('alert').getByText('wrong operator token').waitFor()
    t.deepEqual(requests, ['/groups'], 'a refused credential is not tried again')
    await page.getByLabel('Operator token').fill(operatorToken)
    await button(page, 'Log in').click()
    await link(page, 'lamp').waitFor()
    t.false(
      (await page.evaluate<string>('JSON.stringify([sessionStorage, localStorage])')).includes(operatorToken),
    )
    await page.reload()
    await link(page, 'lamp').waitFor()
    await page.getByText('Healthy').waitFor()
  },
)

test.serial('a hidden tab does not poll, and catches up when it is shown', async (t) => {
  const { a } = await startCluster(t)
  const tabs = await HideableTabs.in(await startChromium(t))
  const { code } = await callApi<{ code: string }>(a, '/tree/code', { operator: true })
  const tab = await tabs.open(`http://localhost:${a}/tree#code=${code}`)
  const until = (condition: string) =>
    eventually(condition, async () => (await tab.evaluate(condition)) === true || undefined)
  await until(`document.querySelector('nav') !== null`)
  await tabs.open('about:blank')
  await until('document.hidden')
  await callApi(a, '/messages', { topic: 'lamp', payload: 'switched on' })
  await tab.evaluate(`location.hash = '#topics?topic=lamp'`)
  await until(`document.body.textContent.includes('Recent messages')`)
  // Connect a client, and wait until the page's event stream shows it. This proves that the hidden page is still
  // running, and so could have polled.
  await mqttAt(t, a, 'other')
  await until(`document.body.textContent.includes('1 client')`)
  t.false(
    await tab.evaluate(`performance.getEntries().some(({ name }) => /\\/(topics|messages)/.test(name))`),
  )
  await tab.toFront()
  await until(`document.body.textContent.includes('switched on')`)
})

test.serial('the views work behind a proxy under a sub-path', async (t) => {
  const authority = new TestAuthority()
  t.teardown(() => authority.end())
  const { cluster, a } = await startCluster(t)
  await mqttAt(t, a, 'lamps/#', { clientId: 'lamp' })
  const port = await startNginx(cluster, { letters: ['a'], certificate: authority.issue(), path: '/jwp/' })
  const url = `https://localhost:${port}/jwp/tree#clients`
  const { page } = await openPage(await startChromium(t), url, { ignoreHTTPSErrors: true })
  await page.getByLabel('Operator token').fill(operatorToken)
  await button(page, 'Log in').click()
  await link(page, 'lamp').click()
  await link(page, 'lamps/#').click()
  await page.getByText('0 matching topics').waitFor()
  const expected = `https://localhost:${port}/jwp/tree#topics?filter=lamps/%23`
  await t.notThrowsAsync(page.waitForURL(({ href }) => href === expected))
})

test.serial(
  "the live page of jwp up proxies only its own routes, requires its access credential, and survives a server's death",
  async (t) => {
    const cluster = new RealCluster(t)
    const clockPort = await freePortRange(4)
    const first = clockPort + 1
    const ports = ['--clock-port', String(clockPort), '--port-base', String(first)]
    const up = cluster.start('up', first, ['up', '--open', '--servers', '3', ...ports])
    const url = await loginUrlOf(up)
    const { page } = await openPage(await startChromium(t), url)
    await page.getByText('Healthy').waitFor()
    await mqttAt(t, first + 2, 'lamps/#', { clientId: 'lamp' })
    await link(page, 'Clients').click()
    await link(page, 'lamp').waitFor()

    const port = Number(new URL(url).port)
    const pass = await page.evaluate<string>(`sessionStorage.getItem('jwp-pass')`)
    const statusOf = async (path: string, token: string, init: RequestInit = {}, origin?: string) => {
      const headers = { authorization: `Bearer ${token}`, ...(origin && { origin }) }
      return (await fetch(`http://127.0.0.1:${port}${path}`, { ...init, headers })).status
    }
    t.is(await statusOf('/groups', pass), 200)
    t.is(await statusOf('/groups', 'not-the-pass'), 403)
    t.is(await statusOf('/groups', pass, {}, 'http://localhost:1'), 403)
    t.is(await statusOf('/clients/kick', pass), 405)
    t.is(await statusOf('/messages', pass, { method: 'POST', body: '{' }), 400)
    for (const path of ['/users', '/backup', '/clients/']) t.is(await statusOf(path, pass), 404, path)

    await go(page, `#servers?server=localhost:${first}`)
    await button(page, 'Kill').click()
    await page.getByRole('button', { name: /^Server .*, gone/ }).waitFor()
    await go(page, '#topics?topic=lamps/1')
    await page.getByLabel('Payload').fill('still here')
    await button(page, 'Publish').click()
    await region(page, 'Recent messages').getByText('still here').waitFor()
    up.child.kill('SIGINT')
    t.is(await up.ended, 0, up.printed())
  },
)

test.serial('the page of jwp up reaches servers with TLS and a token from the environment', async (t) => {
  const authority = new TestAuthority()
  t.teardown(() => authority.end())
  const { cert, key } = authority.issue()
  const cluster = new RealCluster(t)
  const clockPort = await freePortRange(2)
  const argv = [
    ...['up', '--open', '--servers', '1', '--tls-cert', cert, '--tls-key', key, '--tls-ca', authority.ca],
    ...['--clock-port', String(clockPort), '--port-base', String(clockPort + 1)],
  ]
  const up = cluster.start('up', clockPort + 1, argv, { JWP_OPERATOR_TOKEN: operatorToken })
  const { page } = await openPage(await startChromium(t), await loginUrlOf(up))
  await link(page, 'Groups').click()
  await page.getByText('0 groups').waitFor()
  up.child.kill('SIGINT')
  t.is(await up.ended, 0, up.printed())
})

test.serial('the page of jwp demo lists its clients', async (t) => {
  const demo = new RealCluster(t).start('demo', 0, ['demo', '--open'])
  const { page } = await openPage(await startChromium(t), await loginUrlOf(demo))
  await link(page, 'Clients').click()
  await region(page, 'Clients')
    .getByText(/^\d+ clients?$/)
    .waitFor()
  demo.child.kill('SIGINT')
  await demo.ended
  t.pass()
})
