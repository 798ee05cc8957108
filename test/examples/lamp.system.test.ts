/** The Python device of `examples/lamp`, and its page. */
import { fileURLToPath } from 'node:url'
import test from 'ava'
import { startChromium } from '../support/chromium.js'
import { RealCluster } from '../support/real-cluster.js'

const example = fileURLToPath(new URL('../../../examples/lamp/', import.meta.url))

test('a page switches an MQTT device and reads its sensor, also when their server is killed', async (t) => {
  const cluster = new RealCluster(t)
  const a = await cluster.startServer('a')
  const b = await cluster.startServer('b', 'a', ['--page', `${example}index.html`])
  const servers = [b, a].map(({ port }) => `127.0.0.1:${port}`)
  // Debian's Paho is installed for this Python only.
  const device = cluster.startCommand('lamp', 0, ['/usr/bin/python3', `${example}device.py`, ...servers])
  const page = await (await startChromium(t)).newPage()
  const shows = (id: string, hasText: RegExp) => page.locator(`#${id}`, { hasText }).waitFor()
  await page.goto(`http://localhost:${b.port}/`)
  await shows('status', /^online$/)
  await shows('state', /^OFF$/)
  await shows('celsius', /^20\.0$/)

  await page.getByRole('button', { name: 'Turn on' }).click()
  await shows('state', /^ON$/)
  await shows('celsius', /^(2[1-9]|3\d)\.\d$/)

  await cluster.kill('b')
  await page.getByRole('button', { name: 'Turn off' }).click()
  await shows('state', /^OFF$/)
  await shows('status', /^online$/)

  device.child.kill('SIGKILL')
  await shows('status', /^offline$/)
  t.regex(device.printed(), /lamp is ON\n.*lamp is OFF\n/s)
  t.is(await page.getByRole('alert').textContent(), '')
})
