import type { ExecutionContext } from 'ava'
import type { Deployment } from './deployment.js'

/** Starts a deployment, and removes it when the test ends. A failed test shows the programs' output. */
export async function deploy<Kind extends Deployment>(t: ExecutionContext, deployment: Kind): Promise<Kind> {
  t.teardown(async () => {
    if (!t.passed) t.log(deployment.site.logs())
    await deployment.site.stop()
  })
  await deployment.start()
  return deployment
}
