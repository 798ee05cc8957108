/** The playground that every server has at `/play`, in a real browser. */
import { writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import type { BrowserContextOptions, Page } from 'playwright-core'
import { startChromium } from '../support/chromium.js'
import { axeFaults, watchFaults } from '../support/page-faults.js'
import { views, wide } from '../support/page-views.js'
import { RealCluster } from '../support/real-cluster.js'

const docs = fileURLToPath(new URL('../../../docs/images/', import.meta.url))

interface Playground {
  readonly address: string
  readonly open: (hash: string, options?: BrowserContextOptions) => Promise<Page>
  /** Page errors: cross-origin loads, exceptions and Content Security Policy violations. */
  readonly faults: string[]
}

async function playground(t: ExecutionContext): Promise<Playground> {
  const { port } = await new RealCluster(t).startServer('a')
  const address = `http://localhost:${port}/play`
  const browser = await startChromium(t)
  const faults: string[] = []
  return {
    address,
    faults,
    async open(hash, options = wide) {
      const context = await browser.newContext(options)
      // A step of the tour takes up to 13 s, and longer when the machine cannot keep the pace.
      context.setDefaultTimeout(120_000)
      watchFaults(context, address, faults)
      const page = await context.newPage()
      await page.goto(address + hash)
      await untilSimulated(page)
      return page
    },
  }
}

/** Waits until the simulation has reached the time given in the URL. */
const untilSimulated = (page: Page): Promise<void> => page.locator('.stage[aria-busy=false]').waitFor()

const lamp = (page: Page, text: string) => page.locator('.lamps li', { hasText: text })

/** Presses Tab until the element with this text has the focus. */
async function tabTo(page: Page, name: string): Promise<void> {
  for (let k = 0; k < 40; k++) {
    const focused = await page.evaluate('document.activeElement?.textContent')
    if (focused === name) return
    await page.keyboard.press('Tab')
  }
  throw new Error(`no Tab leads to "${name}"`)
}

test.serial(
  'the tour can be completed by keyboard, and a disabled safety rule turns an indicator red',
  async (t) => {
    const { open, faults } = await playground(t)
    const page = await open('', { ...wide, reducedMotion: 'reduce' })
    const press = async (name: string): Promise<void> => {
      await page.getByRole('button', { name, exact: true }).and(page.locator(':enabled')).waitFor()
      await tabTo(page, name)
      await page.keyboard.press('Enter')
    }
    const steps = [
      ['Publish as Ann'],
      ['Kill server b'],
      ['Kill the root, a'],
      ['Partition b and its subtree', 'Heal the partition'],
      ['Cut the power', 'Power on'],
      ['Kill the root, a'],
    ]
    for (const [k, tasks] of steps.entries()) {
      await page.getByText(`${k + 1} of 7`, { exact: true }).waitFor()
      const said = new Set<string>()
      for (const task of tasks) {
        await page.getByRole('button', { name: task, exact: true }).and(page.locator(':enabled')).waitFor()
        said.add(await page.locator('.tour h2 + p').innerText())
        await press(task)
      }
      t.is(said.size, tasks.length, 'each task starts with the result of the previous one')
      // The tour explains each step's result before it continues.
      await page.getByRole('button', { name: 'Next', exact: true }).waitFor()
      t.is(await page.locator('.lamps li.broken').count(), k === 5 ? 1 : 0, `step ${k + 1}`)
      await press('Next')
    }
    await page.getByText('Who decides the order?', { exact: true }).waitFor()
    await press('End the tour')
    await page.getByRole('link', { name: 'Take the tour' }).waitFor()
    t.deepEqual(faults, [])
  },
)

/** Takes screenshots until two consecutive ones are identical. */
async function stillPicture(page: Page): Promise<Buffer> {
  for (let last: Buffer | undefined; ;) {
    const shot = await page.screenshot({ animations: 'disabled' })
    if (last?.equals(shot) === true) return shot
    last = shot
  }
}

const drawn = async (page: Page): Promise<string> =>
  `${await page.content()} ${await page.evaluate<string>('document.querySelector("canvas").toDataURL()')}`

/** This test also generates the README's screenshots. */
const pictures = {
  'playground.png': '#seed=1&servers=7&rate=50&at=2250',
  'playground-cut.png': '#seed=1&servers=7&rate=20&mode=available&acts=500.part.b_4200.publish.ann&at=4247',
}

test.serial('the same playground URL renders the same picture twice', async (t) => {
  const { open, faults } = await playground(t)
  for (const [file, hash] of Object.entries(pictures)) {
    const one = await open(hash)
    const other = await open(hash)
    const shot = await stillPicture(one)
    await stillPicture(other)
    // Compare the DOM and canvas rather than screenshots, because subpixel corners render inconsistently.
    t.is(await drawn(one), await drawn(other), file)
    t.true(shot.length < 150_000)
    t.is(await one.getByRole('button', { name: /, the root\./ }).count(), hash.includes('part') ? 2 : 1)
    if (process.env['UPDATE_DOCS'] !== undefined) writeFileSync(docs + file, shot)
    await Promise.all([one.close(), other.close()])
  }
  t.deepEqual(faults, [])
})

test.serial('the playground applies clicked actions, and can rewind them', async (t) => {
  const { open, faults } = await playground(t)
  const page = await open('#seed=3&servers=7&rate=50&at=100')
  const act = async (on: string | RegExp, what: string): Promise<void> => {
    await page.getByRole('button', { name: on }).click()
    await page.getByRole('dialog').getByRole('button', { name: what, exact: true }).click()
  }
  await act(/^Server e,/, 'Kill')
  await page.getByRole('button', { name: 'Server e, dead' }).waitFor()
  await act('Server e, dead', 'Restart')
  await page.getByRole('button', { name: /^Server e, below/ }).waitFor()
  await act(/^cleo,/, 'Move to another server')
  await page.getByRole('button', { name: /^cleo, at server [^f]/ }).waitFor()
  await act(/^Server c,/, 'Add a child server')
  await page.getByRole('button', { name: 'Server h, below c' }).waitFor()
  await page.waitForURL(/add/)
  t.regex(page.url(), /acts=100\.kill\.e_\d+\.start\.e_\d+\.move\.cleo_\d+\.add\.h\.c/)

  await page.getByRole('slider', { name: /^Time/ }).press('Home')
  await untilSimulated(page)
  await page.getByRole('button', { name: 'Pause' }).click()
  await page.getByRole('button', { name: 'Undo: kill e' }).click()
  await page.waitForURL(({ hash }) => !hash.includes('kill'))
  await untilSimulated(page)
  t.is(await lamp(page, 'No loss').count(), 1)
  t.deepEqual(faults, [])
})

test.serial(
  'in the playground, a partition that produces two roots in the available mode produces only one by default',
  async (t) => {
    const { open, faults } = await playground(t)
    const page = await open('#seed=1&servers=7&rate=20&mode=available&acts=500.part.b&at=4400')
    const roots = page.getByRole('button', { name: /^Server \w+, the root/ })
    t.is(await roots.count(), 2)
    await page.getByRole('combobox', { name: /^Mode/ }).selectOption('default')
    await page.waitForURL(/rate=20&acts=500\.part\.b/)
    const strict = await open(`${new URL(page.url()).hash.replace(/&at=\d+/, '')}&at=4400`)
    t.is(await strict.getByRole('combobox', { name: /^Mode/ }).inputValue(), 'default')
    t.is(await strict.getByRole('button', { name: /^Server \w+, the root/ }).count(), 1)
    t.deepEqual(faults, [])
  },
)

test.serial('disabling any safety rule in the playground breaks a guarantee', async (t) => {
  const { open, faults } = await playground(t)
  const page = await open('#seed=1&at=0')
  const rules = page.getByLabel('Disable a safety rule')
  const [none = '', ...missing] = await rules.locator('option').allInnerTexts()
  t.true(missing.length > 2)
  for (const label of missing) {
    await rules.selectOption({ label })
    await page.getByRole('button', { name: 'Show me' }).click()
    await page.locator('.lamps li.broken').waitFor()
    t.regex(await page.locator('.lamps p.broken').innerText(), /^Broken: ./)
    t.is(await page.getByRole('button', { name: 'Show me' }).count(), 0, 'it says why instead')
  }
  await rules.selectOption({ label: none })
  await page.locator('.lamps li.broken').waitFor({ state: 'detached' })
  t.deepEqual(faults, [])
})

test.serial('the playground shows a run of jwp sim read-only', async (t) => {
  const { open, faults } = await playground(t)
  const page = await open('#seed=5&faults=all&at=2500')
  await page.getByRole('heading', { name: 'Run 5 of the simulator' }).waitFor()
  await page.getByRole('button', { name: /^Server s1,/ }).click()
  t.deepEqual(await page.getByRole('dialog').getByRole('button').allInnerTexts(), ['Close'])
  await page.waitForURL(/#seed=5&faults=all&at=2500$/)
  t.deepEqual(faults, [])
})

test.serial('the playground reports errors in its URL, and still shows a simulation', async (t) => {
  const { open, faults } = await playground(t)
  const page = await open('#servers=9999&acts=1.explode.b')
  t.deepEqual(await page.getByRole('alert').allInnerTexts(), [
    'Problem in this URL: unknown action “1.explode.b”.',
    'Problem in this URL: servers must be an integer from 1 to 40, not “9999”.',
  ])
  t.is(await page.getByRole('button', { name: /^Server / }).count(), 7)
  t.deepEqual(faults, [])
})

for (const [name, options] of Object.entries(views))
  test.serial(`the playground passes the axe accessibility checks: ${name}`, async (t) => {
    const { open, faults } = await playground(t)
    const places = [
      '#tour=1',
      '#seed=1&acts=500.kill.a_900.part.c&at=560',
      '#mode=available&acts=100.part.b&at=4000',
    ]
    for (const place of places) {
      const page = await open(place, { ...options, bypassCSP: true })
      if (place.includes('at=')) await page.getByRole('button', { name: /^Server d,/ }).click()
      t.is(await page.evaluate('document.documentElement.scrollWidth'), options.viewport.width)
      t.deepEqual(await axeFaults(page), [], place)
    }
    t.deepEqual(faults, [])
  })
