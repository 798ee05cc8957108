import type { IncomingMessage } from 'node:http'
import { whyForeign } from '@jwp/transport'
import test from 'ava'

const whyNot = (allowed: string, origin: string): string | undefined =>
  whyForeign({ headers: { host: 'localhost', origin } } as IncomingMessage, {
    ownHosts: () => [],
    allowedHosts: [],
    allowedOrigins: [allowed],
    otherServers: () => [],
  })

test('a wildcard origin admits subdomains with its scheme and port', (t) => {
  for (const [allowed, origin] of [
    ['https://*.chat.example', 'https://a.chat.example'],
    ['https://*.chat.example', 'https://pr-7.eu.chat.example'],
    ['HTTPS://*.Chat.Example:443/', 'https://a.chat.example'],
    ['http://*.localhost:5173', 'http://a.localhost:5173'],
    ['https://*.bücher.example', 'https://a.xn--bcher-kva.example'],
  ] as const)
    t.is(whyNot(allowed, origin), undefined, origin)
})

test('a wildcard origin admits nothing else, and the refusal names the origin', (t) => {
  for (const origin of [
    ...['https://chat.example', 'https://achat.example', 'https://.chat.example', 'https://*.chat.example'],
    ...['http://a.chat.example', 'https://a.chat.example:8443', 'https://a.chat.example.org'],
    ...['https://other.example/.chat.example', 'https://other.example#.chat.example'],
  ])
    t.is(whyNot('https://*.chat.example', origin), `origin not allowed: add it with --allow-origin ${origin}`)
})

test('a page without an origin is told the only value that admits it', (t) => {
  for (const origin of ['null', 'file://'])
    t.regex(whyNot('https://*.chat.example', origin)!, /--allow-origin '\*'/)
})
