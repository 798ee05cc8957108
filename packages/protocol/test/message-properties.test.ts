/** The codec of `meta.props`. */
import { decodeProperties, encodeProperties, whyNoProperties } from '@jwp/protocol/internal'
import test from 'ava'
import * as fc from 'fast-check'

const text = {
  encodeUtf8: (value: string): Uint8Array => Buffer.from(value),
  decodeUtf8: (bytes: Uint8Array): string => Buffer.from(bytes).toString(),
}
const base64 = fc
  .uint8Array({ maxLength: 600, size: 'max' })
  .map((bytes) => Buffer.from(bytes).toString('base64'))

test('decoding returns the message properties that were encoded', async (t) => {
  const string = fc.string({ unit: 'binary' })
  const userProperties = fc.array(fc.tuple(string, string), { minLength: 1 })
  const fields = { contentType: string, responseTopic: string, correlationData: base64, userProperties }
  await fc.assert(
    fc.property(fc.record(fields, { requiredKeys: [] }), (properties) => {
      t.deepEqual<object, object>(decodeProperties(encodeProperties(properties, text), text), {
        ...properties,
      })
    }),
  )
})

test('decoding truncated message properties does not throw', (t) => {
  const props = encodeProperties(
    { contentType: 'a', correlationData: 'AP8=', userProperties: [['b', 'c']] },
    text,
  )
  for (let length = 0; length < props.length; length++)
    t.notThrows(() => decodeProperties(props.slice(0, length), text))
})

test('message properties are valid only if MQTT can carry them', (t) => {
  const withData = (length: number): object => ({ correlationData: Buffer.alloc(length).toString('base64') })
  t.is(whyNoProperties({ ...withData(65_535), contentType: 'a'.repeat(65_535) }), undefined)
  t.regex(whyNoProperties(withData(65_536))!, /at most 65535 bytes/)
  for (const character of ['\0', '\x7f', '\ud800', '\uffff'])
    t.regex(whyNoProperties({ userProperties: [[character, '']] })!, /must not contain/)
})
