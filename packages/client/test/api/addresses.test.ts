import test from 'ava'
import { endpointsFrom } from '#dist/shell/addresses.js'

for (const [text, hostname, port, url] of [
  ['https://Chat.Example', 'chat.example', 443, 'wss://chat.example/'],
  ['HTTPS://chat.example:443/jwp#top', 'chat.example', 443, 'wss://chat.example/jwp/'],
  ['http://localhost:3781/', 'localhost', 3_781, 'ws://localhost:3781/'],
  ['ws://[::1]:8/a/b/?c=/d', '::1', 8, 'ws://[::1]:8/a/b/?c=/d'],
  ['wss://bücher.example?a@b', 'xn--bcher-kva.example', 443, 'wss://xn--bcher-kva.example/?a@b'],
] as const)
  test(`the address ${text} is dialled as ${url}`, (t) => {
    t.deepEqual(endpointsFrom({ servers: text }), [{ hostname, port, url }])
  })

test('an HTTP URL is checked as a WebSocket URL is', (t) => {
  t.throws(() => endpointsFrom({ servers: 'http://a', tls: {} }), { message: /is not encrypted/ })
  t.throws(() => endpointsFrom({ servers: 'https://ann:horse@a' }), {
    message: /give credentials as the options/,
  })
  t.throws(() => endpointsFrom({ servers: 'https://' }), { message: /not a valid URL/ })
})
