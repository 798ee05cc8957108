/** The Clients, Topics and Groups views of the live page, in Chromium with real servers. */
import { join } from 'node:path'
import { eventually } from '@jwp/transport'
import test from 'ava'
import type { Locator, Page } from 'playwright-core'
import { startChromium } from '../support/chromium.js'
import { callApi } from '../support/operator-api.js'
import { axeFaults } from '../support/page-faults.js'
import { views } from '../support/page-views.js'
import { RawMqtt } from '../support/raw-mqtt.js'
import { mqttAt } from '../support/request-clients.js'
import { button, go, link, openAsOperator, region, startCluster, startFleet } from './operator-page.js'

const phone = { ...views.phone, viewport: { width: 375, height: 740 } }

const hasHash = (page: Page, hash: string) => page.waitForURL((url) => url.hash === hash)
const hasFocus = (locator: Locator) => locator.and(locator.page().locator(':focus')).waitFor()
const widthOf = (page: Page) => page.evaluate('document.documentElement.scrollWidth')

async function tabTo(target: Locator): Promise<void> {
  await target.waitFor()
  for (let presses = 0; presses < 100; presses++) {
    if ((await target.and(target.page().locator(':focus')).count()) === 1) return
    await target.page().keyboard.press('Tab')
  }
  throw new Error(`Tab does not reach ${target.toString()}`)
}

async function pressByKeyboard(target: Locator): Promise<void> {
  await tabTo(target)
  await target.page().keyboard.press('Enter')
}

async function auditLog(port: number): Promise<string[]> {
  const { changes } = await callApi<{ changes: { by: string; says: string }[] }>(port, '/log?admin')
  return changes.flatMap(({ by, says }) => (by === 'live page' ? [says] : []))
}

test.serial('an operator finds, inspects and kicks a lagging client with the keyboard alone', async (t) => {
  const { a, b } = await startCluster(t)
  await startFleet(t, a, b)
  const { page, faults } = await openAsOperator(await startChromium(t), a, '#servers')
  const { keyboard } = page
  await pressByKeyboard(link(page, 'Clients'))
  await pressByKeyboard(link(page, 'Lag'))
  const rows = region(page, 'List of clients').locator('tbody tr')
  await rows.first().filter({ hasText: 'gateway-leeds' }).waitFor()
  await hasFocus(link(page, 'Lag'))

  await tabTo(page.getByLabel('Search clients'))
  await keyboard.type('gate')
  await page.getByText('1 client', { exact: true }).waitFor()
  await pressByKeyboard(link(page, 'gateway-leeds'))
  await hasFocus(page.getByRole('heading', { name: 'Client gateway-leeds' }))
  await hasHash(page, '#clients?sort=lag&search=gate&id=gateway-leeds&user=devices')
  const card = region(page, 'Client gateway-leeds')
  for (const text of ['8 of 8', 'fleet/+/+/telemetry', 'denied by an ACL rule', 'gateways/leeds/status'])
    await card.getByText(text).waitFor()

  const topic = card.getByLabel('Would it get this topic?')
  await tabTo(topic)
  await keyboard.type('fleet/york/pump-01/')
  await page.waitForResponse(/clients\/show/)
  await keyboard.type('telemetry\n')
  await card.getByText('later fleet/york/pump-01/telemetry').waitFor()

  await pressByKeyboard(button(card, 'Kick…'))
  await hasFocus(page.getByLabel('Reason'))
  await keyboard.press('Escape')
  await page.locator('dialog').waitFor({ state: 'detached' })
  await hasFocus(button(card, 'Kick…'))
  t.deepEqual(await auditLog(a), [])
  await keyboard.press('Enter')
  await hasFocus(page.getByLabel('Reason'))
  await keyboard.type('stuck\n')
  await card.getByText('kicked', { exact: true }).waitFor()
  await page.getByText('No client matches.').waitFor()
  t.deepEqual(await auditLog(a), ['clients kick gateway-leeds: stuck'])

  await page.getByLabel('State').selectOption('Offline')
  await rows.getByText('offline').waitFor()
  await page.reload()
  await card.getByText('Last disconnection').waitFor()
  t.is(await page.getByLabel('Search clients').inputValue(), 'gate')
  for (let steps = 0; steps < 3; steps++) await page.goBack()
  await link(page, 'pump-01').click()
  await region(page, 'Client pump-01').getByText('Subscriptions').waitFor()
  t.is(await page.getByLabel('Search clients').inputValue(), '')
  await keyboard.press('Escape')
  await hasFocus(link(page, 'pump-01'))
  t.deepEqual(faults, [])
})

test.serial(
  'the live page loads the topic tree lazily, and its message list follows new messages, pauses and reports gaps',
  async (t) => {
    const { a, b } = await startCluster(t)
    const { room } = await startFleet(t, a, b)
    const { page, faults, requests } = await openAsOperator(await startChromium(t), a, '#topics')
    await button(page, 'fleet').waitFor()
    t.deepEqual([...new Set(requests)], ['/topics/tree?limit=50'])
    for (const level of ['fleet', 'york', 'pump-01']) await pressByKeyboard(button(page, level))
    await pressByKeyboard(link(page, 'state'))
    const topic = 'fleet/york/pump-01/state'
    await hasHash(page, `#topics?topic=${topic}`)
    await page.reload()
    await link(page, 'state').waitFor()
    const card = region(page, `Topic ${topic}`)
    for (const text of ['7 d, 1,000 messages (fleet/#)', '1 connected', 'Retained value'])
      await card.getByText(text).waitFor()

    const tail = region(page, 'Recent messages')
    await card.getByLabel('Payload').fill('half')
    await room.publish(topic, 'from a device')
    await tail.getByText('from a device').waitFor()
    await page.keyboard.type(' typed')
    await card.getByLabel('Retain').check()
    await pressByKeyboard(button(card, 'Publish'))
    await tail.getByText('half typed').waitFor()
    await region(page, 'Topics').getByText('half typed').waitFor()
    t.deepEqual(await auditLog(a), [`publish ${topic} --retain: 10 bytes`])

    await button(card, 'Pause').click()
    await button(card, 'Resume').waitFor()
    for (let n = 0; n < 60; n++) await room.publish(topic, `burst ${n}.`)
    await page.waitForResponse(/topics\?filter/)
    t.is(await tail.getByText('burst').count(), 0)
    await button(card, 'Resume').click()
    await tail.getByRole('listitem').filter({ hasText: 'burst 10.' }).getByText('were skipped').waitFor()
    await page.reload()
    await button(tail, 'Show older messages').click()
    await tail.getByText('burst 0.').waitFor()

    await link(card, '1 connected').click()
    await link(page, 'scada').waitFor()
    await page.goBack()
    await page.getByLabel('Topic filter').fill('fleet/+/+/state')
    await page.keyboard.press('Enter')
    await page.getByText('7 matching topics').waitFor()
    await link(region(page, 'Filter fleet/+/+/state'), topic).first().waitFor()
    await hasFocus(page.getByLabel('Topic filter'))

    const matches = region(page, 'Matching topics')
    await link(matches, 'Messages').click()
    await matches.locator('tbody tr').first().getByText(topic).waitFor()
    const quiet = 'fleet/york/chiller-01/state'
    await link(matches, quiet).focus()
    for (let n = 0; n < 70; n++) await room.publish(quiet, 'busy')
    await matches.locator('tbody tr').first().getByText(quiet).waitFor()
    await hasFocus(link(matches, quiet))
    t.deepEqual(faults, [])
  },
)

test.serial(
  "the live page shows a group's members and dead letters, and can retry the dead letters",
  async (t) => {
    const { a, b } = await startCluster(t)
    const { jobs } = await startFleet(t, a, b)
    const { page, faults } = await openAsOperator(await startChromium(t), a, '#groups')
    await page.getByRole('row', { name: 'reports jobs/reports 1 5 1 0 0' }).waitFor()
    await pressByKeyboard(link(page, 'invoices'))
    await hasHash(page, '#groups?group=invoices')
    await page.getByRole('row', { name: 'billing b 0 of 4' }).waitFor()
    await page.getByText('Failed after 2 attempts: no VAT number for order 7002').waitFor()
    jobs.isBroken = false
    await pressByKeyboard(button(page, 'Retry dead letters…'))
    await pressByKeyboard(button(page, 'Retry'))
    await eventually('all jobs are done', () => jobs.done.length === 6 || undefined)
    await page.getByText('2 dead letters queued again.').waitFor()
    t.deepEqual(await auditLog(a), ['groups retry invoices'])
    t.deepEqual(faults, [])
  },
)

test.serial(
  'the live page paginates lists, reports invalid input, and names a server that does not answer',
  async (t) => {
    const { cluster, a, b } = await startCluster(t)
    for (let k = 10; k < 65; k++) {
      const device = new RawMqtt(t, k < 60 ? a : b, 4)
      await device.connect({ clientId: `lamp-${k}` })
      await device.publish(`lamps/${k}`, 'on')
    }
    const { page } = await openAsOperator(await startChromium(t), a, '#clients')
    for (const [hash, first, last] of [
      ['#clients', 'lamp-10', 'lamp-64'],
      ['#topics?topic=lamps/10', '10', '64'],
      ['#topics?filter=lamps/%2B', 'lamps/10', 'lamps/64'],
    ] as const) {
      await go(page, hash)
      const list = page.getByRole('region', { name: /^(Clients|Topics)$/ })
      await link(list, first).waitFor()
      t.is(await link(list, last).count(), 0)
      await button(list, 'Next').click()
      await link(list, last).waitFor()
      await button(list, 'Previous').click()
      await link(list, first).waitFor()
    }

    for (const [hash, error] of [
      ['#clients?id=nobody', 'there is no client "nobody"'],
      ['#clients?cursor=abc', 'invalid cursor'],
      ['#topics?filter=a/%23/b', '# must be the last level'],
      ['#groups?group=nobody', 'there is no group "nobody"'],
      ['#clients?id=anonymous', 'is ambiguous'],
    ] as const) {
      await go(page, hash)
      await page.getByRole('alert').getByText(error).first().waitFor()
    }
    await link(page, 'lamp-10 of anonymous').click()
    await button(page, 'Kick…').waitFor()

    cluster.server('b').child.kill('SIGSTOP')
    await go(page, '#clients')
    await page.getByText(/No answer from b .* Its clients are not included/).waitFor()
    await page.getByText('50 clients', { exact: true }).last().waitFor()
    await go(page, '#topics')
    await page.getByText(/No answer from b .* Its subscribers are not included/).waitFor()
    await cluster.kill('b')
  },
)

test.serial('hostile ids, topics and payloads stay text, and do not widen a phone screen', async (t) => {
  const { a } = await startCluster(t)
  const markup = '<img src=x onerror=alert(1)>'
  const name = `${markup}\u202e&id=${'w'.repeat(150)}`
  const shown = name.replace('\u202e', '\\u202e')
  const { publish } = await mqttAt(t, a, name, { clientId: name })
  await publish(name, `<script>alert(1)</script>${markup}\u202e`)
  await publish(name, Buffer.alloc(2_048, 0xff))
  await publish(name, 'x'.repeat(102_400))
  const { page, faults } = await openAsOperator(await startChromium(t), a, '#clients', phone)
  const check = async (): Promise<void> => {
    t.is(await page.locator('#app :is(img, script)').count(), 0)
    t.false((await page.locator('#app').textContent())!.includes('\u202e'))
    t.is(await widthOf(page), phone.viewport.width)
  }
  await link(page, shown).waitFor()
  await check()
  await link(page, shown).click()
  await region(page, `Client ${shown}`).getByText('QoS 1').waitFor()
  await check()
  await link(page, 'Topics').click()
  await button(page, 'Show').waitFor()
  await link(page, shown).waitFor()
  await check()
  await link(page, shown).click()
  const tail = region(page, 'Recent messages')
  await tail.getByText(`<script>alert(1)</script>${markup}\\u202e`).waitFor()
  await tail.getByText(/^(ff ){63}ff… binary 2\sKiB/).waitFor()
  await tail.getByText(/^x{240}… +100\sKiB/).waitFor()
  await button(tail, 'Show more').click()
  await tail.getByText(/^x{4096}…$/).waitFor()
  await check()
  await link(page, 'Servers').click()
  await page.getByText('Topics of the last 200 messages').waitFor()
  await check()
  t.deepEqual(faults, [])
})

/** The hash of each screen, and a text that shows it has loaded. */
const screens = {
  clients: ['#clients?sort=lag', 'gateway-leeds'],
  client: ['#clients?sort=lag&id=gateway-leeds', 'Refused subscriptions'],
  topics: ['#topics', 'fleet'],
  topic: ['#topics?topic=fleet/leeds/boiler-01/state', 'Retained value'],
  filter: ['#topics?filter=fleet/%23', '14 matching topics'],
  groups: ['#groups', '2 groups'],
  group: ['#groups?group=invoices', 'order 7002'],
} as const

test.serial('every view fits the screen and passes axe: light, dark and on a phone', async (t) => {
  const { a, b } = await startCluster(t)
  await startFleet(t, a, b)
  const browser = await startChromium(t)
  const folder = process.env['SCREENSHOTS']
  for (const [look, options] of Object.entries({ ...views, phone })) {
    const { page, faults } = await openAsOperator(browser, a, '#servers', { ...options, bypassCSP: true })
    const check = async (screen: string): Promise<void> => {
      if (folder !== undefined)
        await page.screenshot({ path: join(folder, `${look}-${screen}.png`), fullPage: true })
      t.is(await widthOf(page), options.viewport.width, `${look} ${screen}`)
      t.deepEqual(await axeFaults(page), [], `${look} ${screen}`)
    }
    for (const [screen, [hash, text]] of Object.entries(screens)) {
      await go(page, hash)
      await page.reload()
      await page.getByRole('main').getByText(text).waitFor()
      await page.getByText('Healthy').waitFor()
      await page.waitForFunction(`!document.body.textContent.includes('Loading…')`)
      await check(screen)
    }
    await go(page, screens.client[0])
    await button(page, 'Kick…').click()
    await page.getByRole('dialog').waitFor()
    await check('kick')
    await page.evaluate('sessionStorage.clear()')
    await page.reload()
    await page.getByLabel('Operator token').waitFor()
    await check('login')
    t.deepEqual(faults, [])
    await page.close()
  }
})
