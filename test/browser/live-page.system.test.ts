/** The live page that every server has at `/`, in a real browser, with real servers that are killed. */
import test from 'ava'
import type { Browser, BrowserContextOptions, Page } from 'playwright-core'
import { eventually, freePortRange } from '@jwp/transport'
import { startChromium } from '../support/chromium.js'
import { axeFaults, watchFaults } from '../support/page-faults.js'
import { views, wide } from '../support/page-views.js'
import { RealCluster } from '../support/real-cluster.js'

interface Opened {
  readonly page: Page
  readonly faults: string[]
}

async function open(
  browser: Browser,
  address: string,
  options: BrowserContextOptions = wide,
): Promise<Opened> {
  const context = await browser.newContext(options)
  const faults: string[] = []
  watchFaults(context, new URL('/', address).href, faults)
  const page = await context.newPage()
  await page.goto(address)
  return { page, faults }
}

const server = (page: Page, words: string) => page.getByRole('button', { name: words, exact: true })

async function untilHealthy(page: Page): Promise<void> {
  await page.getByText('Healthy: all servers are in one tree').waitFor()
}

async function isLost(page: Page, name: string): Promise<void> {
  await page.getByRole('status').getByText(`${name} was lost`, { exact: true }).waitFor()
}

test.serial(
  'the live page draws the tree, and redraws it with recovery times when a server dies',
  async (t) => {
    const cluster = new RealCluster(t)
    await cluster.startClock()
    for (const [letter, parent] of ['a', 'ba', 'ca', 'db', 'ed', 'fd'].map(([letter, parent]) => [
      letter!,
      parent,
    ]))
      await cluster.startServer(letter!, parent, ['--name', letter!])
    const browser = await startChromium(t)
    const { page, faults } = await open(browser, `http://localhost:${cluster.server('a').port}/`)
    await server(page, 'Server a, the root, 0 clients').waitFor()
    await server(page, 'Server e, below d, 0 clients').waitFor()
    await untilHealthy(page)

    await cluster.kill('d')
    await server(page, 'Server d, gone').waitFor()
    await isLost(page, 'd')
    for (const letter of ['e', 'f'])
      await page
        .getByRole('listitem')
        .filter({
          hasText: new RegExp(`${letter} lost d, and is attached to \\w after [\\d,]+ ms`),
        })
        .waitFor()

    // A page that is opened after the loss, at another server, shows it too.
    const { page: later } = await open(browser, `http://localhost:${cluster.server('c').port}/`)
    await isLost(later, 'd')
    await server(later, 'Server d, gone').waitFor()

    await cluster.startServer('d', 'a', ['--name', 'd'])
    await server(page, 'Server d, below a, 0 clients').waitFor()
    await untilHealthy(page)
    t.deepEqual(faults, [])
  },
)

test.serial('the live page reports the death of its own server, and links to another server', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  await cluster.startServer('a')
  await cluster.startServer('b', 'a')
  const browser = await startChromium(t)
  const { page } = await open(browser, `http://localhost:${cluster.server('a').port}/`)
  await untilHealthy(page)
  await cluster.kill('a')
  await page.getByRole('status').getByText('Unknown').waitFor()
  const other = page.getByRole('alert').getByRole('link')
  await other.click()
  await server(page, `Server localhost:${cluster.server('b').port}, the root, 0 clients`).waitFor()
  await t.notThrowsAsync(page.waitForURL(({ port }) => port === String(cluster.server('b').port)))
})

test.serial(
  'a token-protected live page asks for the token, and jwp dashboard prints a one-time link',
  async (t) => {
    const cluster = new RealCluster(t)
    const { port } = await cluster.startServer('a', undefined, [], {
      environment: { JWP_HTTP_TOKEN: 'open-sesame' },
    })
    const browser = await startChromium(t)
    const { page } = await open(browser, `http://localhost:${port}/`)
    const refusal = page.getByRole('alert')
    await refusal.getByText('Server response: this server requires its token.').waitFor()
    await page.getByLabel('Token').fill('guess')
    await page.getByRole('button', { name: 'Show the tree' }).click()
    await refusal.getByText('wrong token').waitFor()
    await page.getByLabel('Token').fill('open-sesame')
    await page.getByRole('button', { name: 'Show the tree' }).click()
    await untilHealthy(page)

    const asked = cluster.start('dashboard', port, ['dashboard', '-rp', String(port)])
    t.is(await asked.ended, 0)
    const address = asked.printed().trim()
    const { page: led, faults } = await open(browser, address)
    await untilHealthy(led)
    // The code does not stay in the address.
    await led.waitForURL(`http://localhost:${port}/tree`)
    await led.reload()
    await untilHealthy(led)
    t.deepEqual(faults, [])
    const { page: late } = await open(browser, address)
    await late.getByLabel('Token').waitFor()
  },
)

test.serial('jwp up --open shows a page that kills, stops and starts servers', async (t) => {
  const cluster = new RealCluster(t)
  const clockPort = await freePortRange(4)
  const first = clockPort + 1
  const up = cluster.start('up', first, [
    ...['up', '--open', '--servers', '3', '--clock-port', String(clockPort), '--port-base', String(first)],
  ])
  const address = await eventually('the address is printed', () =>
    Promise.resolve(/http:\S+#code=\S+/.exec(up.printed())?.[0]),
  )
  const browser = await startChromium(t)
  const { page, faults } = await open(browser, address)
  const victim = `localhost:${first}`
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click()
  await server(page, `Server ${victim}, the root, 0 clients`).click()
  await press('Kill')
  await server(page, `Server ${victim}, gone`).waitFor()
  await page.getByRole('status').getByText('was lost').waitFor()
  await press('Restart')
  await page.getByRole('button', { name: new RegExp(`^Server ${victim}, below `) }).waitFor()
  await press('Pause')
  await server(page, `Server ${victim}, unreachable`).waitFor()
  await press('Resume')
  await page.getByRole('button', { name: new RegExp(`^Server ${victim}, (below|the root)`) }).waitFor()
  await untilHealthy(page)
  t.deepEqual(faults, [])

  const { page: stranger } = await open(browser, new URL('/', address).href)
  await stranger.getByText('open this page with the URL that jwp printed').waitFor()
  up.child.kill('SIGINT')
  t.is(await up.ended, 0, up.printed())
})

for (const [name, options] of Object.entries(views))
  test.serial(`the live page passes the axe accessibility checks: ${name}`, async (t) => {
    const cluster = new RealCluster(t)
    await cluster.startClock()
    const { port } = await cluster.startServer('a')
    await cluster.startServer('b', 'a')
    const browser = await startChromium(t)
    const { page, faults } = await open(browser, `http://localhost:${port}/`, { ...options, bypassCSP: true })
    await server(page, `Server localhost:${port}, the root, 0 clients`).click()
    t.is(await page.evaluate('document.documentElement.scrollWidth'), options.viewport.width)
    t.deepEqual(await axeFaults(page), [])
    t.deepEqual(faults, [])
  })
