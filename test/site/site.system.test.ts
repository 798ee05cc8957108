/** `npm run site`: links resolve, pages load nothing from other origins, and they pass accessibility checks. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join, posix } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { startChromium } from '../support/chromium.js'
import { axeFaults, watchFaults } from '../support/page-faults.js'
import { views, wide } from '../support/page-views.js'

const root = fileURLToPath(new URL('../../../', import.meta.url))
const folder = mkdtempSync(join(tmpdir(), 'jwp-site-'))

test.before('build', () => {
  execFileSync(process.execPath, [join(root, 'website/dist/main.js'), folder], { stdio: 'pipe' })
})
test.after.always(() => {
  rmSync(folder, { recursive: true, force: true })
})

test('every link on the site points to an existing file and anchor', (t) => {
  const files = new Set(readdirSync(folder, { recursive: true, encoding: 'utf8' }))
  const pages = new Map(
    [...files]
      .filter((file) => file.endsWith('.html'))
      .map((file) => [file, readFileSync(join(folder, file), 'utf8')]),
  )
  const anchors = new Map([...pages].map(([file, html]) => [file, new Set(matches(html, /\sid="([^"]*)"/g))]))
  const broken = [...pages].flatMap(([file, html]) =>
    matches(html, /\s(?:href|src)="([^"]*)"/g)
      .filter((link) => !/^(https?|mailto|data):/.test(link))
      .filter((link) => {
        const [path = '', place] = decodeURI(link).split('#', 2)
        const target = path === '' ? file : posix.join(posix.dirname(file), path)
        return !files.has(target) || (place !== undefined && anchors.get(target)?.has(place) !== true)
      })
      .map((link) => `${file}: ${link}`),
  )
  t.deepEqual(broken, [])
  t.true(anchors.get('docs/build/topics.html')?.has('retained-messages'))
  for (const name of ['connect', 'Connection'])
    t.true([...files].some((file) => file.endsWith(`/${name}.html`)))
  // Guards against a build that silently leaves out most pages.
  t.true(pages.size > 60)
})

const matches = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map(([, found]) => found!)

/** Serves the site under a sub-path, as static hosts often do. */
async function serve(t: ExecutionContext): Promise<string> {
  const types: Readonly<Record<string, string>> = {
    html: 'text/html',
    css: 'text/css',
    js: 'text/javascript',
    png: 'image/png',
  }
  const server = createServer((request, response) => {
    const path = decodeURI(request.url!)
      .replace(/^\/some\/where\//, '')
      .replace(/(^|\/)$/, '$1index.html')
    response.setHeader('content-type', types[path.split('.').at(-1)!]!)
    response.end(readFileSync(join(folder, path)))
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  t.teardown(() => server.close())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/some/where/`
}

test('the site search works by keyboard, and the playground runs', async (t) => {
  const browser = await startChromium(t)
  for (const home of [pathToFileURL(`${folder}/`).href, await serve(t)]) {
    const faults: string[] = []
    const context = await browser.newContext(wide)
    watchFaults(context, home, faults)
    const page = await context.newPage()
    await page.goto(`${home}docs/course/index.html`)
    await page.keyboard.press('/')
    await page.keyboard.type('retained messages')
    await page.getByRole('link', { name: 'Retained messages Topics' }).waitFor()
    await page.keyboard.press('ArrowDown')
    await page.keyboard.press('Enter')
    await page.waitForURL(`${home}docs/build/topics.html#retained-messages`)
    const playground = page.getByRole('link', { name: 'Open the playground' })
    // Browsers do not let file: URLs start workers, so the page shows a notice instead of the link.
    if (home.startsWith('file:')) t.is(await playground.count(), 0)
    else {
      await playground.click()
      await page.getByRole('button', { name: /^Server a,/ }).waitFor()
    }
    t.deepEqual(faults, [])
    await context.close()
  }
})

/** Sample pages with long tables, code, the API reference and an expandable menu. */
const samplePages = {
  light: ['index.html', 'reference/classes/Connection.html'],
  dark: ['deploy/monitoring/alerts.yaml.html', 'docs/build/topics.html'],
  phone: ['docs/reference/guarantees.html', 'docs/internals/decisions/index.html'],
}

test('the site passes the axe accessibility checks', async (t) => {
  const browser = await startChromium(t)
  const home = await serve(t)
  for (const [name, options] of Object.entries(views)) {
    const page = await browser.newPage(options)
    for (const place of samplePages[name as keyof typeof samplePages]) {
      await page.goto(home + place)
      t.is(await page.evaluate('document.documentElement.scrollWidth'), options.viewport.width, place)
      t.deepEqual(await axeFaults(page), [], `${place}, ${name}`)
    }
    if (name === 'phone') {
      await page.getByRole('button', { name: 'Menu' }).click()
      t.deepEqual(await axeFaults(page), [], 'the menu')
      await page.getByRole('link', { name: 'Topics', exact: true }).click()
      await page.getByRole('heading', { name: 'Topics', level: 1 }).waitFor()
    }
    await page.close()
  }
})
