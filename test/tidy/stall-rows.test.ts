/** `npm run bench -- stalls` has a row for everything that a client or an operator can send. */
import { readFileSync } from 'node:fs'
import test from 'ava'
import { parse } from 'yaml'

const root = new URL('../../../', import.meta.url)
const textOf = (path: string): string => readFileSync(new URL(path, root), 'utf8')
const foundIn = (file: string, pattern: RegExp): RegExpMatchArray[] => [
  ...textOf(`packages/server/src/${file}`).matchAll(pattern),
]

async function withoutRow(names: readonly string[]): Promise<string[]> {
  // The benchmarks are compiled after the tests.
  const { rows } = (await import(new URL('bench/dist/stalls/rows/index.js', root).href)) as {
    rows: readonly { readonly name: string; readonly also?: readonly string[] }[]
  }
  const covered = new Set(rows.flatMap(({ name, also = [] }) => [name.split(/[?:,]/)[0], ...also]))
  return names.filter((name) => !covered.has(name))
}

test('the stalls benchmark has a row for every operator route', async (t) => {
  // Another test compares this file with the server's routes.
  const { paths } = parse(textOf('docs/reference/operator-api.yaml')) as { paths: Record<string, object> }
  const routes = Object.entries(paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
  )
  t.true(routes.includes('POST /purge'))
  t.deepEqual(await withoutRow([...routes, 'POST /unknown']), ['POST /unknown'])
})

test('the stalls benchmark has a row for every HTTP endpoint of clients and pages', async (t) => {
  const endpoints = [
    ...foundIn('shell/protocols/http/http-clients.ts', /'(\/[\w/-]+)': \['(\w+)'/g).map(
      ([, path, method]) => `${method} ${path}`,
    ),
    ...foundIn('shell/port/site-routes.ts', /route\('(\/[^']*)'/g).map(([, path]) => `GET ${path}`),
  ]
  t.true(endpoints.includes('POST /publish') && endpoints.includes('GET /client.js'))
  t.deepEqual(await withoutRow(endpoints), [])
})

test('the stalls benchmark has a row for every client command and MQTT packet', async (t) => {
  const commands = foundIn('core/protocols/json-lines/json-lines.ts', /(?:case|===) '([A-Z_]+)'/g).map(
    ([, name]) => name!,
  )
  t.true(commands.includes('ACTIVITY_MESSAGE') && commands.includes('HISTORY'))
  const packets = 'CONNECT PUBLISH PUBACK PUBREC PUBREL PUBCOMP SUBSCRIBE UNSUBSCRIBE PINGREQ DISCONNECT AUTH'
  t.deepEqual(await withoutRow([...commands, ...packets.split(' ').map((name) => `MQTT ${name}`)]), [])
})
