/** The live page in Chromium, behind the round-robin nginx, while servers and hosts die. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import type { Page } from 'playwright-core'
import { chromiumPath, launchChromium } from '../support/chromium.js'
import { wide } from '../support/page-views.js'
import { caFile, publicName } from '../support/reference/credentials.js'
import { JwpDeployment } from '../support/reference/deployment.js'
import { deploy } from '../support/reference/for-test.js'

async function setUp(t: ExecutionContext) {
  const deployment = await deploy(t, new JwpDeployment())
  const { client, servers, network, credentials } = deployment.site
  await network.partition([client], servers)
  const script = join(client.folder, 'chromium')
  writeFileSync(script, `#!/bin/sh\nexec '${client.folder}/run' '${chromiumPath()}' "$@"\n`, { mode: 0o700 })
  // Chromium has no flag for a further CA. The host reaches nothing but the deployment.
  const browser = await launchChromium(script, ['--ignore-certificate-errors', '--no-proxy-server'])
  t.teardown(() => browser.close())
  const open = async (url: string): Promise<Page> => {
    const page = await browser.newPage(wide)
    page.setDefaultTimeout(90_000)
    await page.goto(url)
    return page
  }
  const loginUrl = async (...flags: string[]): Promise<string> => {
    const command = ['jwp', 'dashboard', '-rh', publicName, '-rp', '443', '--tls-ca', caFile, ...flags]
    return (await client.run(command, { JWP_OPERATOR_TOKEN: credentials.operatorToken })).trim()
  }
  return { deployment, open, loginUrl }
}

/** Waits until the page draws exactly these servers as one tree. Set SCREENSHOTS to a folder to see it. */
async function untilTreeOf(page: Page, root: string, children: readonly string[], picture: string) {
  const expected = [`${root} the root`, ...children.map((name) => `${name} below`)].sort().join()
  let labels: string[] = []
  const isShown = async (): Promise<boolean> => {
    labels = await page.evaluate(
      `[...document.querySelectorAll('[aria-label^="Server "]')].map((it) => it.ariaLabel)`,
    )
    const attached = labels.flatMap(
      (label) => /^Server (\w+):3781, (the root|below)/.exec(label)?.slice(1).join(' ') ?? [],
    )
    return attached.sort().join() === expected
  }
  await eventually(() => `the page shows ${expected}, not ${labels.join('; ')}`, isShown, undefined, 100)
  const folder = process.env['SCREENSHOTS']
  if (folder !== undefined)
    await page.screenshot({ path: join(folder, `${picture}.png`), animations: 'disabled' })
}

test('the page shows the whole tree, and how it heals after each server and host has died', async (t) => {
  const { deployment, open, loginUrl } = await setUp(t)
  const { site, jwp } = deployment
  const page = await open(await loginUrl())
  const untilShown = async (hosts: typeof site.servers, picture: string): Promise<void> => {
    const root = await jwp.untilOneTree(hosts)
    const children = hosts.filter((host) => host !== root).map(({ name }) => name)
    await untilTreeOf(page, root.name, children, picture)
    await page.getByText(/^seen [01] s ago$/).waitFor()
  }
  await untilShown(site.servers, 'start')
  // One of these serves the page's stream at the time.
  for (const host of site.servers) {
    const others = site.servers.filter((other) => other !== host)
    await deployment.server(host).crash()
    await untilShown(others, `${host.name}-killed`)
    await page.getByRole('status').getByText(`${host.name}:3781`).waitFor()
    await deployment.startServer(host)
    await untilShown(site.servers, `${host.name}-back`)
  }
  // A host that freezes closes no connection.
  for (const host of site.servers) {
    await site.suspend(host)
    await untilShown(
      site.servers.filter((other) => other !== host),
      `${host.name}-frozen`,
    )
    await site.resume(host)
    await untilShown(site.servers, `${host.name}-thawed`)
  }
  await page.getByRole('status').getByText('Healthy').waitFor()
  await page.getByText('gamma:3781 is reachable again').first().waitFor()
  t.is(await page.getByRole('region', { name: 'All servers' }).getByRole('rowheader').count(), 3)
})

test('a login URL works once at any server, and a status pass opens only the tree', async (t) => {
  const { deployment, open, loginUrl } = await setUp(t)
  const statusesOf = (page: Page, path: string): Promise<number[]> =>
    page.evaluate(`Promise.all(Array.from({ length: 6 }, async (_, k) => {
      const headers = { authorization: 'Bearer ' + sessionStorage.getItem('jwp-pass') }
      return (await fetch('${path}?limit=' + (k + 1), { headers })).status
    }))`)
  const logIn = async (url: string): Promise<Page> => {
    const page = await open(url)
    await page.getByRole('status').getByText('Healthy').waitFor()
    return page
  }
  const url = await loginUrl('--operator')
  t.deepEqual(await statusesOf(await logIn(url), '/clients'), Array(6).fill(200))
  for (let attempt = 0; attempt < 3; attempt++) await (await open(url)).getByLabel('Token').waitFor()
  t.deepEqual(await statusesOf(await logIn(await loginUrl()), '/clients'), Array(6).fill(403))

  const page = await open(`https://${publicName}/tree`)
  await page.getByRole('link', { name: 'log in with their token' }).click()
  await page.getByLabel('Operator token').fill(deployment.site.credentials.operatorToken)
  await page.getByRole('button', { name: 'Log in' }).click()
  await page.getByRole('status').getByText('Healthy').waitFor()
  t.deepEqual(await statusesOf(page, '/topics'), Array(6).fill(200))
})
