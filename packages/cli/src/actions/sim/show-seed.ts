/** `jwp sim --seed N --open`: replays that seed's simulation in the playground. */
import { openPlayground } from '@jwp/server/internal'
import type { FaultMix } from '@jwp/simulator'
import { openBrowser } from '../dashboard/open-browser.js'
import { builtSite } from '../server/built-files.js'
import { endRequests } from '../../shared/run/end-request.js'

export async function showSeed(seed: number, faults: FaultMix): Promise<void> {
  const requests = endRequests(() => undefined)
  const page = await openPlayground(builtSite())
  const address = `${page.address}play#seed=${seed}&faults=${faults}`
  process.stdout.write(`${address}\n`)
  if (!(await openBrowser(address))) process.stderr.write('open it in a browser; Ctrl-C to stop\n')
  await requests.first
  page.close()
  requests.ignore()
}
