/** Node-RED routes a message by its Subscription Identifier, and understands only one per packet. */
import { onJwpAndMosquitto } from '../support/reference/for-test.js'
import { mosquitto } from '../support/reference/stock/mosquitto-clients.js'
import { receivedBy, startNodeRed } from '../support/reference/stock/node-red.js'

onJwpAndMosquitto(
  'each Node-RED node with an overlapping filter gets a message once',
  {},
  async (t, { site }) => {
    const publish = (text: string, ...flags: string[]) =>
      site.client.run(mosquitto(site, 'pub', 'lamp', '-t', 'dev/lamp/state', '-q', '2', '-m', text, ...flags))
    const filters = ['dev/#', 'dev/+/state']
    await publish('retained', '-r')
    const nodeRed = await startNodeRed(site, 'backend', filters)
    const untilAllHave = (text: string) =>
      nodeRed.until(`both nodes get "${text}"`, () =>
        filters.every((each) => receivedBy(nodeRed, each).includes(text)),
      )
    await untilAllHave('retained')

    for (const text of ['on', 'off']) await publish(text)
    await untilAllHave('off')
    for (const filter of filters) t.deepEqual(receivedBy(nodeRed, filter), ['retained', 'on', 'off'], filter)
  },
)
