/** Pages in a Chromium with its users' defaults: the back/forward cache, and TLS without a proxy. */
import { eventually } from '@jwp/transport'
import test from 'ava'
import { chromium } from 'playwright-core'
import { TestAuthority } from '#certificates'
import { chromiumPath, startChromium } from '../support/chromium.js'
import { ListenerInNode, ListenerPage, pageFlags } from '../support/listener-page.js'
import { RealCluster } from '../support/real-cluster.js'

test.serial('a page fails over to a TLS server from which it has loaded nothing', async (t) => {
  const authority = new TestAuthority()
  t.teardown(() => authority.end())
  const cluster = new RealCluster(t)
  cluster.authority = authority
  await cluster.startServer('a', undefined, ['--allow-origin', '*'])
  const { port } = await cluster.startServer('b', 'a', pageFlags)
  const tab = await (await startChromium(t)).newPage({ ignoreHTTPSErrors: true })
  await tab.goto(`https://localhost:${port}/`)
  const page = await ListenerPage.in(tab, {
    servers: [port, cluster.server('a').port].map((each) => `localhost:${each}`),
  })
  await cluster.kill('b')
  await t.notThrowsAsync(page.publish(1, 1))
})

test.serial(
  'a page in the back/forward cache is disconnected, and catches up when it is restored',
  async (t) => {
    const cluster = new RealCluster(t)
    const { port } = await cluster.startServer('a', undefined, [...pageFlags, '--client-silence', '10min'])
    const ignoreDefaultArgs = ['--disable-back-forward-cache']
    const browser = await chromium.launch({ executablePath: chromiumPath(), ignoreDefaultArgs })
    t.teardown(() => browser.close())
    const page = await ListenerPage.open(await browser.newContext(), port)
    const tab = browser.contexts()[0]!.pages()[0]!
    const witness = await ListenerInNode.join(t, port)
    const hasClients = (count: number) =>
      eventually(`${count} clients`, async () => (await cluster.status('a'))?.clients === count)
    await hasClients(2)
    await page.run(
      `addEventListener('pageshow', ({ persisted }) => (document.title = 'restored ' + persisted))`,
    )
    await tab.goto(`http://localhost:${port}/livez`)
    await hasClients(1)
    await witness.publish(5, 1)
    await tab.evaluate('history.back()')
    await hasClients(2)
    // Playwright cannot evaluate in a restored page, but DevTools' protocol can.
    const session = await tab.context().newCDPSession(tab)
    const valueOf = async (expression: string): Promise<unknown> =>
      (await session.send('Runtime.evaluate', { expression, returnByValue: true })).result.value
    t.is(await valueOf('document.title'), 'restored true')
    await eventually('the page catches up', async () => (await valueOf('got.length')) === 5)
  },
)
