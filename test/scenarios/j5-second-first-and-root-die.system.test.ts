/** J5: the second server added dies, then the first, then the root. This order is a known bug of one source design. */
import test from 'ava'
import { Audience } from '../support/audience.js'
import { RealNetwork } from '../support/real-network.js'

test('J5: with more than three servers, failover contacts stay correct while servers die one after another', async (t) => {
  const network = new RealNetwork(t)
  await network.startSix()
  const audience = new Audience(t, network)
  await audience.join('d', 'e', 'f')
  await audience.publishSteadily()

  await network.kill('c')
  await network.untilShape('a b<a d<b e<d f<d')
  await network.kill('b')
  await network.untilShape('a d<a e<d f<d')
  await network.kill('a')
  await network.untilShape('d e<d f<d')
  await audience.untilAcknowledged(20)
  await audience.judge()
})
