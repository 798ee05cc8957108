/** Takes the manual's pictures of the live page during a rehearsal, as an operator sees it through nginx. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { chromiumPath, launchChromium } from '#support/chromium.js'
import { wide } from '#support/page-views.js'
import { publicName } from '#support/reference/credentials.js'
import type { Host } from '#support/reference/host.js'
import { pause } from '../processes.js'
import type { Operator } from './operator.js'

/** Each picture's view, and a text which shows that it has loaded. */
const views = {
  clients: ['#clients?sort=lag&id=d0002', 'Would it get this topic?'],
  topics: ['#topics?topic=dev/d0002/state', 'Retained value'],
  tree: ['#servers', 'Latency to parent'],
} as const

/** @param killRoot resolves when the server is back */
export async function takeScreenshots(
  folder: string,
  host: Host,
  operator: Operator,
  killRoot: () => Promise<void>,
): Promise<void> {
  const script = join(host.folder, 'chromium')
  writeFileSync(script, `#!/bin/sh\nexec '${host.folder}/run' '${chromiumPath()}' "$@"\n`, { mode: 0o700 })
  // Chromium has no flag for a further CA. The host reaches nothing but the deployment.
  const browser = await launchChromium(script, ['--ignore-certificate-errors', '--no-proxy-server'])
  try {
    const page = await browser.newPage(wide)
    const save = async (name: string, settleMs: number): Promise<void> => {
      await pause(settleMs)
      await page.screenshot({ path: join(folder, `${name}.png`), animations: 'disabled' })
    }
    const printed = await operator.run('dashboard', '--operator', '--url', `https://${publicName}`)
    await page.goto(/^https:.*/m.exec(printed)![0])
    await page.getByRole('status').getByText('Healthy').waitFor()
    for (const [name, [hash, text]] of Object.entries(views)) {
      await page.evaluate(`location.hash = '${hash}'`)
      await page.getByRole('main').getByText(text).first().waitFor()
      await save(name, 3_000)
    }
    const lost = page.getByRole('status').getByText(':3781').waitFor()
    await Promise.all([killRoot(), lost.then(() => save('tree-healed', 6_000))])
  } finally {
    await browser.close()
  }
}
