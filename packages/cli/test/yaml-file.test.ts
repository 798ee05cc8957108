import test from 'ava'
import { parseYaml, type YamlValue } from '#dist/shared/config/yaml-file.js'

function plain(value: YamlValue): unknown {
  if (value.type === 'list') return value.items.map(plain)
  if (value.type === 'map') return Object.fromEntries(value.entries.map((it) => [it.key, plain(it.value)]))
  return value.type === 'text' ? value.text : null
}

const parsed = (input: string | Buffer): unknown => plain(parseYaml(Buffer.from(input), 'f.yaml'))

const sample = '# Zürich\nname: café\nlist:\n  - 0123\n  - no\n'
const expected = { name: 'café', list: ['0123', 'no'] }

test('YAML files are read in every encoding and line ending that editors use', (t) => {
  const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le')
  const files = [
    sample,
    `\ufeff${sample}`,
    sample.replaceAll('\n', '\r\n'),
    sample.replaceAll('\n', '\r'),
    `${sample}\x1a`,
    `---\n${sample.trimEnd()}`,
    utf16(`\ufeff${sample}`),
    utf16(`\ufeff${sample}`).swap16(),
    '{\n\t"name": "caf\\u00e9",\n\t"list": [0123, "no"],\n}\n',
  ]
  for (const file of files) t.deepEqual(parsed(file), expected)
})

test('a YAML file in UTF-16 without a byte order mark is rejected with its cause', (t) => {
  for (const file of [Buffer.from(sample, 'utf16le'), Buffer.from(sample, 'utf16le').swap16()])
    t.throws(() => parsed(file), { message: /line 1: .*UTF-16 without a byte order mark/ })
})

test('a legacy encoding is accepted in a YAML comment, and rejected in a value', (t) => {
  t.deepEqual(parsed(Buffer.from('# Zürich\na: b', 'latin1')), { a: 'b' })
  t.throws(() => parsed(Buffer.from(sample, 'latin1')), { message: /line 2: this line is not valid UTF-8/ })
})

test('YAML aliases and merge keys are resolved', (t) => {
  t.deepEqual(parsed('a: &x { b: 1, c: 2 }\nd: { <<: *x, c: 3 }'), {
    a: { b: '1', c: '2' },
    d: { b: '1', c: '3' },
  })
  t.throws(() => parsed('a: &x [*x]'), { message: /too deeply nested/ })
})

test('YAML errors name the line and never quote a value', (t) => {
  const lines = [
    '*hunter2',
    '!hunter2',
    '&hunter2',
    '@hunter2',
    '"\\hunter2"',
    '“hunter2”',
    '|hunter2',
    'x: hunter2',
  ]
  for (const value of lines) {
    const { message } = t.throws(() => parsed(`a: 1\nb: ${value}\n`))
    t.regex(message, /^f\.yaml, line 2: /)
    t.notRegex(message, /hunter/)
  }
  t.throws(() => parsed('a: 1\na: 2'), { message: 'f.yaml, line 2: this key appears twice' })
  t.throws(() => parsed('a: 1\n---\nb: 2'), { message: /line 2: a second YAML document/ })
})

test('an alias refers to the latest anchor before it, and a merge key may list several', (t) => {
  t.deepEqual(parsed('[&x a, *x, &x b, *x]'), ['a', 'a', 'b', 'b'])
  t.throws(() => parsed('[*x, &x a]'), { message: /YAML reads as an alias/ })
  const [, , merged] = parsed('[&x { a: 1 }, &y { a: 2, b: 2, c: 2 }, { <<: [*x, *y], c: 3 }]') as unknown[]
  t.deepEqual(merged, { a: '1', b: '2', c: '3' })
})

test('aliases of aliases cannot expand a file beyond the limit on values', (t) => {
  const levels = Array.from({ length: 9 }, (_, k) => `- &a${k + 1} [${`*a${k}, `.repeat(9)}]`)
  t.throws(() => parsed(['- &a0 x', ...levels].join('\n')), { message: /more than 100000 keys and values/ })
})

test('a Markdown fence or a JavaScript comment at the start of a file is named', (t) => {
  t.throws(() => parsed('\n```yaml\na: 1\n```'), { message: /line 2: .*Markdown code fence/ })
  t.throws(() => parsed('// rules\n{"a": 1}'), { message: /line 1: a comment begins with #/ })
})
