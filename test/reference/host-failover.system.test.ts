/** Whole hosts of the production layout fail. `npm run bench -- host-failover` measures how soon commits resume. */
import test from 'ava'
import { hostFaults, HostFailures, leaderships } from '../support/host-failures.js'
import { JwpDeployment } from '../support/reference/deployment.js'
import { deploy } from '../support/reference/for-test.js'

for (const fault of hostFaults)
  test(`commits resume, and the other servers keep their clients, when any leader ${fault}`, async (t) => {
    const failures = new HostFailures(await deploy(t, new JwpDeployment()))
    t.teardown(() => failures.stop())
    await failures.start()
    for (const leads of leaderships) {
      const { disconnecting } = await failures.fail(leads, fault)
      t.deepEqual(disconnecting, [], `the leader of ${leads}`)
    }
  })
