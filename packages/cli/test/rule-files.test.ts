/** Reading and writing the files of ACL rules and retention policies. */
import test from 'ava'
import { parseYaml } from '#dist/shared/config/yaml-file.js'
import { aclFormat } from '#dist/actions/rules/acl-file.js'
import { ruleKey, ruleText, type AclRule } from '#dist/actions/rules/acl-rule.js'
import { changesBetween, setOf, type RuleSet } from '#dist/actions/rules/changes.js'
import { retentionFormat } from '#dist/actions/rules/retention-file.js'
import { ruleFileText, rulesIn, type RuleFormat } from '#dist/actions/rules/rule-file.js'

const read = <Item>(content: string | Buffer, format: RuleFormat<Item>): RuleSet<Item> =>
  rulesIn(parseYaml(Buffer.from(content), 'f'), 'f', format)

const rules = setOf<AclRule>(
  [
    ...[
      '#',
      '{user}/#',
      'null',
      '007',
      ' a, "b": \\ ',
      'größe/😀\u202e\u2028',
      'dev/%u',
      '$presence',
      '$SYS/#',
    ].map((filter): AclRule => ({ verdict: 'allow', may: 'subscribe', filter, who: 'user:a b' })),
    { verdict: 'deny', may: 'subscribe', filter: '{user}/#', who: 'user:a b', literal: true },
  ],
  ruleKey,
)

test('exported ACL rules read back unchanged, also as Windows saves them', (t) => {
  const text = ruleFileText(rules, aclFormat)
  const windows = `\ufeff${text.replaceAll('\n', '\r\n')}`
  for (const content of [text, windows, Buffer.from(windows, 'utf16le')])
    t.deepEqual(changesBetween(rules, read(content, aclFormat)), [])
  t.is(read(ruleFileText(new Map(), aclFormat), aclFormat).size, 0)
})

test('exported retention policies read back unchanged', (t) => {
  const policies = setOf(
    [
      { filter: '#', ageMs: 1_501, bytes: 100 },
      { filter: '$user/#', ageMs: 86_400_000, messages: 7, bytes: 2 ** 31 },
      { filter: 'unlimited', messages: Number.MAX_SAFE_INTEGER },
    ],
    retentionFormat.keyOf,
  )
  t.deepEqual(changesBetween(policies, read(ruleFileText(policies, retentionFormat), retentionFormat)), [])
})

test('an export that is truncated at any byte is rejected', (t) => {
  const bytes = Buffer.from(ruleFileText(rules, aclFormat))
  for (let end = 0; end < bytes.length; end++)
    t.throws(() => read(bytes.subarray(0, end), aclFormat), { message: /^f, line \d+: / })
})

test('a mistake in an ACL file names its line', (t) => {
  const rule = '- verdict: deny\n  may: publish\n  filter: a\n  who: users\n'
  for (const [from, to, message] of [
    ['rules', 'policies', /line 1: unknown key "policies"/],
    ['deny', 'default', /line 2: verdict: expected one of allow, deny/],
    ['may', 'mya', /line 3: unknown key "mya"/],
    [': a', ': #', /line 4: filter needs a single value/],
    [': a', ': a/%u', /line 4: filter: .*write \{user\}/],
    [': a', ': $session/$SYS/#', /line 4: filter: write \$SYS\/#/],
    ['users', 'ann', /line 5: who: /],
    ['  who: users\n', '', /line 2: who is missing/],
    ['users', 'users\n  literal: maybe', /line 6: literal: expected true or false/],
    [rule, rule + rule.replace('deny', 'allow'), /line 6: .*contradicts line 2/],
    [rule, '# none\n', /line 1: the file has no rules/],
  ] as const)
    t.throws(
      () =>
        read(
          `rules:\n${rule}`.replace(from, () => to),
          aclFormat,
        ),
      { message },
    )
})

test('a mistake in a retention file names its line', (t) => {
  for (const limit of [
    'age: 30',
    'age: 0s',
    'age:',
    'bytes: 5',
    'messages: 0',
    'messages: 1.5',
    'size: 1MiB',
  ])
    t.throws(() => read(`policies:\n- filter: a\n  ${limit}`, retentionFormat), { message: /line 3: / })
  t.throws(() => read('policies:\n- filter: a', retentionFormat), { message: /line 2: a policy requires/ })
  const many = Array.from({ length: 1_001 }, (_, k) => `\n- { filter: t${k}, age: 1d }`).join('')
  t.throws(() => read(`policies:${many}`, retentionFormat), { message: /line 1002: .*at most 1000 policies/ })
})

test('a rule is printed with --literal exactly when creating it needs that flag', (t) => {
  t.deepEqual(
    [...rules.values()].map(ruleText).filter((text) => text.endsWith('--literal')),
    ['allow subscribe dev/%u --who user:a b --literal', 'deny subscribe {user}/# --who user:a b --literal'],
  )
})

const denying = (who: string): string =>
  `rules:\n- verdict: deny\n  may: publish\n  filter: a\n  who: ${JSON.stringify(who)}\n`

test('a principal is read as its author meant it', (t) => {
  for (const [who, spellings] of Object.entries({
    'user:lamp': ['user: lamp', 'user:lamp ', ' User : lamp', 'USER:\u00a0lamp', 'user:"lamp"'],
    anonymous: ['Anonymous', 'anonymous '],
    'user:Zoë': ['user:Zoe\u0308'],
    'user: lamp': ['user:" lamp"'],
  }))
    for (const typed of spellings) t.is([...read(denying(typed), aclFormat).values()][0]!.who, who, typed)
  for (const name of [
    'Lamp',
    'Doe, Jane',
    'Room #1',
    'auth0|42',
    'user:42',
    '+4412345',
    'a$b',
    'CN=a,O=b',
    "O'Neil",
  ])
    t.is([...read(denying(`user:${name}`), aclFormat).values()][0]!.who, `user:${name}`)
})

test('a rule that would stop nobody is rejected with its line', (t) => {
  for (const [who, says] of [
    ...[', user:door', ',user:door', ' user:door', '; User: door', ', anonymous'].map(
      (more) => [`user:lamp${more}`, 'one principal'] as const,
    ),
    ['user:lamp,', 'stray separator'],
    ['user: ', 'a rule is for users'],
    ['user:anonymous', 'write anonymous'],
    ['user:*', 'no wildcards'],
    ['user:lamp-*', 'no wildcards'],
    ['user:$NAME', 'not expanded'],
    ["user:'lamp'", 'without quotes'],
    ['user:[lamp, door]', 'without quotes or brackets'],
    ['user:hall\u00a0lamp', 'non-breaking space'],
    ['user:lamp\u200b', 'zero-width space'],
    ['user:\uff4camp', 'write "lamp"'],
  ] as const)
    t.throws(() => read(denying(who), aclFormat), { message: new RegExp(`^f, line 5: who: .*${says}`) }, who)
})

test('whatever principal a cluster has stored survives an export', (t) => {
  const names = [' lamp', 'lamp, user:door', '"lamp"', '*', 'anonymous', 'a\u200b', 'Zoe\u0308']
  const stored = setOf<AclRule>(
    names.map((name) => ({ verdict: 'deny', may: 'publish', filter: 'a', who: `user:${name}` })),
    ruleKey,
  )
  t.deepEqual(changesBetween(stored, read(ruleFileText(stored, aclFormat), aclFormat)), [])
})

test('keywords in ACL and retention files are accepted in any letter case', (t) => {
  const acl = 'rules: [{ verdict: ALLOW, may: Publish, filter: A, who: Everyone, literal: No }]'
  t.deepEqual(
    [...read(acl, aclFormat).values()],
    [{ verdict: 'allow', may: 'publish', filter: 'A', who: 'everyone' }],
  )
  const policy = (messages: string) =>
    read(`policies: [{ filter: a, messages: ${messages} }]`, retentionFormat)
  t.deepEqual(policy('Unlimited'), policy('unlimited'))
})

test('non-breaking spaces in the indentation of an ACL file are named', (t) => {
  const file = Buffer.from(denying('users').replace('  may', '\u00a0\u00a0may'))
  t.throws(() => parseYaml(file, 'f', undefined, (root) => rulesIn(root, 'f', aclFormat)), {
    message: /^f, line \d: .*(this line|line 3) has a non-breaking space \(U\+00A0\) in column 1$/,
  })
})

test('the most rules that a cluster holds fit in a file, even if each has a comment and a merge key', (t) => {
  const first = '- &base { verdict: deny, may: publish, filter: t, who: users, literal: true }'
  const others = Array.from(
    { length: 4_095 },
    (_, k) => `# rule ${k}\n- <<: *base\n  filter: t${k}\n  who: user:u${k}`,
  )
  t.is(read(['rules:', first, ...others].join('\n'), aclFormat).size, 4_096)
})
