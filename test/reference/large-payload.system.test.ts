/** The payload fits the default --mqtt-max-packet, but is larger than 2 MiB in base64, and larger than the log. */
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { onJwpAndMosquitto } from '../support/reference/for-test.js'
import { mosquitto } from '../support/reference/stock/mosquitto-clients.js'

onJwpAndMosquitto(
  "Mosquitto's clients exchange and retain 1.9 MB of binary data",
  {},
  async (t, { site }) => {
    const payload = randomBytes(1_900_000)
    const file = join(site.client.folder, 'image')
    writeFileSync(file, payload)
    const publish = (...flags: string[]) =>
      site.client.run(mosquitto(site, 'pub', 'door', '-t', 'dev/door/image', '-q', '1', '-r', ...flags))
    const subscribe = () =>
      site.client.start(
        'mosquitto_sub',
        mosquitto(site, 'sub', 'backend', '-t', 'dev/#', '-q', '1', '-F', 'hex %x'),
      )

    await publish('-m', 'none')
    const early = subscribe()
    await early.until('has subscribed', () => early.lines('hex').length === 1)
    await publish('-f', file)
    await early.until('gets the message', () => early.lines('hex').length === 2)
    t.true(early.lines('hex')[1] === payload.toString('hex'), 'the message is intact')

    const late = subscribe()
    await late.until('gets the retained message', () => late.lines('hex').length === 1)
    t.true(late.lines('hex')[0] === payload.toString('hex'), 'the retained message is intact')
  },
)
