/** Declares tests that each get a deployment of their own. */
import test, { type ExecutionContext } from 'ava'
import { MosquittoDeployment } from './controls.js'
import { JwpDeployment, type Deployment } from './deployment.js'
import type { Settings } from './jwp-servers.js'

/** Starts a deployment, and removes it when the test ends. A failed test shows the programs' output. */
export async function deploy<Kind extends Deployment>(t: ExecutionContext, deployment: Kind): Promise<Kind> {
  t.teardown(async () => {
    if (!t.passed) t.log(deployment.site.logs())
    await deployment.site.stop()
  })
  await deployment.start()
  return deployment
}

/**
 * Runs a scenario on JWP, and on Mosquitto as its control.
 * @param settings additions to JWP's server.yaml
 */
export function onJwpAndMosquitto(
  title: string,
  settings: Settings,
  scenario: (t: ExecutionContext, deployment: Deployment) => Promise<void>,
): void {
  test(`JWP: ${title}`, async (t) => scenario(t, await deploy(t, new JwpDeployment(settings))))
  test(`Mosquitto: ${title}`, async (t) => scenario(t, await deploy(t, new MosquittoDeployment())))
}
