/** Every public function rejects an invalid option with a message that names it, and has no effect. */
import test from 'ava'
import { BadOption, connect, register } from '@jwp/client'
import { ScriptedServer } from '../support/scripted-server.js'

/** Calls `connect` without type checking, as plain JavaScript would. */
const connectWith = (...args: unknown[]): Promise<unknown> =>
  (connect as (...args: unknown[]) => Promise<unknown>)(...args)
const registerWith = (...args: unknown[]): Promise<unknown> =>
  (register as (...args: unknown[]) => Promise<unknown>)(...args)

const servers = ['localhost:1']

const wrong: readonly (readonly [options: unknown, says: RegExp])[] = [
  [undefined, /^connect takes an options object, such as \{"servers":\["localhost:3781"\]\}, not undefined$/],
  ['localhost:3781', /^connect takes an options object/],
  [{}, /^servers: at least one is required, such as servers: \['localhost:3781'\]$/],
  [{ servers: [] }, /^servers: at least one/],
  [{ servers: null }, /^servers: at least one/],
  [{ servers: 'localhost' }, /^servers: invalid address "localhost": use 'host:port' or \{ host, port \}/],
  [{ servers: 3781 }, /^servers: invalid address 3781/],
  [{ servers: [undefined] }, /^servers: invalid address undefined/],
  [
    { servers: [{ host: 'localhost', port: '3781' }] },
    /^servers: invalid address \{"host":"localhost","port":"3781"\}/,
  ],
  [{ servers: [{ hostname: 'localhost', port: 3781 }] }, /^servers: invalid address /],
  [{ server: 'localhost:3781' }, /^connect has no option server; it has servers, username, /],
  [{ servers, username: 7 }, /^username must be a string, not 7$/],
  [{ servers, username: '' }, /^username is empty$/],
  [{ servers, username: 'aaron' }, /^secret: required for aaron/],
  [{ servers, username: 'aaron', secret: {} }, /^secret must be a string, not \{\}$/],
  [{ servers, ackLevel: 'safe' }, /^ackLevel must be one of held, logged, everywhere, not "safe"$/],
  [{ servers, withinMs: '5s' }, /^withinMs must be a number of milliseconds, 0 or more, not "5s"$/],
  [{ servers, withinMs: NaN }, /^withinMs .* not NaN$/],
  [{ servers, signal: {} }, /^signal must be an AbortSignal, not \{\}$/],
  [{ servers, maxBuffered: 0 }, /^maxBuffered must be a number, 1 or more, not 0$/],
  [{ servers, maxBufferedBytes: '1MB' }, /^maxBufferedBytes must be a number/],
  [{ servers, window: 0 }, /^window must be an integer, 1 or more, not 0$/],
  [{ servers, tls: true }, /^tls must be an object: \{ ca \} or \{\}, not true$/],
  [{ servers, tls: { ca: 5 } }, /^tls\.ca must be a PEM certificate, not 5$/],
  [{ servers, tls: { ca: 'nonsense' } }, /^tls.ca is not a certificate/],
  [{ servers, tls: { pfx: 'x' } }, /^tls has no option pfx; it has ca, cert, key$/],
  [{ servers, tls: { cert: 'x' } }, /^tls.cert and tls.key must be given together$/],
  [{ servers, tls: { cert: 'x', key: 'y' } }, /^invalid tls.cert, tls.key or tls.ca/],
  [{ servers, presence: 'yes' }, /^presence must be true or false, not "yes"$/],
  [{ servers, device: 'phone' }, /^device: not allowed for anonymous; pass a username$/],
  [{ servers, username: 'aaron', secret: 'x', device: '' }, /^device is empty$/],
  [
    { servers, username: 'aaron', secret: 'x', device: 'a\nb' },
    /^device: .* must not contain control characters/,
  ],
  [{ servers, limits: 5 }, /^limits must be an object of numbers, not 5$/],
  [{ servers, limits: { windowsize: 5 } }, /^limits has no option windowsize; it has windowSize, /],
  [{ servers, limits: { windowSize: 'x' } }, /^limits\.windowSize must be a number, 0 or more, not "x"$/],
]

for (const [options, says] of wrong) {
  test(`connect(${options === undefined ? '' : JSON.stringify(options)}) throws BadOption`, async (t) => {
    await t.throwsAsync(connectWith(options), { instanceOf: BadOption, message: says })
  })
}

const wrongToRegister: readonly (readonly [options: unknown, says: RegExp])[] = [
  [undefined, /^register takes an options object/],
  [{}, /^register requires a username: register\(/],
  [{ servers, username: 'aaron' }, /^register requires a secret/],
  [{ username: 'aaron', secret: 'x' }, /^servers: at least one is required/],
  [{ servers, username: 'aaron', secret: 'x', withinMs: -1 }, /^withinMs must be a number of milliseconds/],
  [{ servers, username: 'aaron', password: 'x' }, /^register has no option password; it has servers, /],
]

for (const [options, says] of wrongToRegister) {
  test(`register(${options === undefined ? '' : JSON.stringify(options)}) throws BadOption`, async (t) => {
    await t.throwsAsync(registerWith(options), { instanceOf: BadOption, message: says })
  })
}

test('send and close reject an invalid option by name, and have no effect', async (t) => {
  const server = await ScriptedServer.start()
  t.teardown(() => server.stop())
  const connection = await connect({ servers: server.address })
  t.teardown(() => connection.close({ now: true }))
  for (const [options, says] of [
    [5_000, /^send takes an options object, such as \{"withinMs":5000\}, not 5000$/],
    [null, /^send takes an options object/],
    [
      { within: 5 },
      /^send has no option within; it has topic, retain, ifLast, withinMs, contentType, userProperties, expirySeconds$/,
    ],
    [{ withinMs: 'x' }, /^withinMs must be a number of milliseconds/],
    [
      { topic: undefined },
      /^send: the topic is undefined; to broadcast to all clients, leave the option out$/,
    ],
    [{ topic: null }, /^topic: invalid topic null/],
    [{ topic: '' }, /^topic: invalid topic ""/],
    [{ Topic: 'private' }, /^send has no option Topic/],
  ] as const)
    await t.throwsAsync(connection.send({}, options as never), { instanceOf: BadOption, message: says })
  for (const call of ['request', 'sendRaw'] as const)
    await t.throwsAsync(connection[call](undefined as never, 'private'), {
      message: /invalid topic undefined/,
    })
  await t.throwsAsync(connection.request(undefined as never, {}), { message: /invalid topic undefined/ })
  await t.throwsAsync(connection.close({ now: 1 as never }), {
    instanceOf: BadOption,
    message: /^now must be true/,
  })
  await t.throwsAsync(connection.close(null as never), { instanceOf: BadOption })
  t.like(await connection.send({ text: 'fine' }), { id: 1 })
  t.is(server.heardCommands('ACTIVITY_MESSAGE').length, 1)
})

test('the servers option accepts a single address without an array', async (t) => {
  const server = await ScriptedServer.start()
  t.teardown(() => server.stop())
  const connection = await connect({ servers: `127.0.0.1:${server.address.port}` })
  t.is(connection.server?.port, server.address.port)
  await connection.close()
})
