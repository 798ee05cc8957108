/** `jwp dashboard`: an address that shows the tree to whoever opens it first. */
import { visibleText } from '@jwp/protocol'
import { askAsOperator, operatorPlace, type AskedPlace } from '../access/ask-as-operator.js'
import { operatorAnswer } from '../access/operator-answer.js'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'
import { openBrowser } from './open-browser.js'

export interface DashboardSettings extends AskedPlace {
  readonly open: boolean
  readonly json: boolean
}

/** @throws CliFailure */
export async function runDashboard(settings: DashboardSettings): Promise<void> {
  const place = operatorPlace(settings, 'jwp dashboard -rh <host> -rp <port>')
  const answer = operatorAnswer(await askAsOperator(place, '/tree/code', {}), 'jwp dashboard')
  const code = visibleText(String(answer['code']))
  const host = place.host.includes(':') ? `[${place.host}]` : place.host
  const address = `${place.tls === undefined ? 'http' : 'https'}://${host}:${place.port}/tree#code=${code}`
  if (settings.json) process.stdout.write(`${JSON.stringify({ address })}\n`)
  else process.stdout.write(`${address}\n`)
  if (settings.open && !(await openBrowser(address)))
    throw new CliFailure('cannot open a browser', {
      advice: 'open the address above within 30 seconds',
      exitCode: exitCodes.failed,
    })
}
