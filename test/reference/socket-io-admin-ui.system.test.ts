/** The admin UI calls `fetchSockets` at each login, and its process crashes if that rejects. */
import test, { type ExecutionContext } from 'ava'
import { RedisDeployment } from '../support/reference/controls.js'
import { JwpDeployment, type Deployment } from '../support/reference/deployment.js'
import { deploy } from '../support/reference/for-test.js'
import { connectSocket, socketsInAdminUi, startSocketIoServer } from '../support/reference/stock/socket-io.js'

async function survivesLossOfGamma(t: ExecutionContext, deployment: Deployment, lose: () => Promise<void>) {
  const { site } = await deploy(t, deployment)
  const hosts = [site.beta, site.gamma]
  const [survivor] = await Promise.all(hosts.map((host) => startSocketIoServer(deployment, host)))
  const [atBeta = '', atGamma = ''] = await Promise.all(hosts.map((host) => connectSocket(site, host)))
  t.deepEqual(await socketsInAdminUi(site, site.beta), [atBeta, atGamma].sort())

  await lose()
  const crash = survivor!.ended.then(() => `the survivor has crashed: ${survivor!.printed}`)
  t.deepEqual(await Promise.race([socketsInAdminUi(site, site.beta), crash]), [atBeta])
}

test("JWP: Socket.IO's admin UI survives the silent death of another server's host", (t) => {
  const deployment = new JwpDeployment()
  return survivesLossOfGamma(t, deployment, () => deployment.site.powerOff(deployment.site.gamma))
})

// Redis counts a silent subscriber until TCP's keep-alive fails, so it passes only if the socket is closed.
test("Redis: Socket.IO's admin UI survives the crash of another server", (t) => {
  const deployment = new RedisDeployment()
  return survivesLossOfGamma(t, deployment, () =>
    deployment.site.gamma.programs.get('socket-io-server')!.crash(),
  )
})
