/** The files of `jwp users add --from`, as people and spreadsheets save them. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { randomPassword } from '#dist/actions/users/random-password.js'
import { cellOf } from '#dist/actions/users/spreadsheet-cells.js'
import { readUserList } from '#dist/actions/users/user-list.js'

async function read(t: ExecutionContext, content: string | Buffer): Promise<(string | undefined)[][]> {
  const folder = mkdtempSync(join(tmpdir(), 'jwp-test-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'list'), content)
  return (await readUserList(join(folder, 'list'))).users.map(({ username, password }) => [
    username,
    password,
  ])
}

test('a list of users means the same however it was saved', async (t) => {
  const utf16 = Buffer.from('\ufeffzoë\tp1\r\n007\t\r\n', 'utf16le')
  for (const content of [
    'zoë,p1\n007',
    '\ufeffusername,password\r\nzoë,p1\r\n007,\r\n,\r\n\x1a',
    'sep=;\nUser Name;Password;\nzoë;p1;\n007;;\n',
    '"Devices, spring",,\n\nRoom,Password,Login,Name\n"a\nb",p1,zoë,Zoë\nc,,007,James\n',
    '# two devices\n zoë , p1 \r\r"=""007"""\r',
    'zoë;p1\n007\n',
    'name|password\nzoë|p1\n007|\n',
    '```csv\nzoë,p1\n007\n```\n',
    '#\tName\tPassword\n1\tzoë\tp1\n2\t007\t\n',
    '# No;Name;Password\n1;zoë;p1\n2;007;\n',
    '# password,username\np1,zoë\n,007\n',
    '#username,password\nzoë,p1\n007,\n',
    '# name, then an optional password\nusername,password\nzoë,p1\n007,\n',
    '# lamps, doors\nzoë,p1\n007\n',
    'Name,MQTT username,Password\nZoë,zoë,p1\nJames,007,\n',
    'User,Wi-Fi password,User (MQTT),MQTT password\nZoë,x,zoë,p1\nJames,y,007,\n',
    'zoe\u0308,p1\n007\n',
    utf16,
    Buffer.from(utf16).swap16(),
  ])
    t.deepEqual(
      await read(t, content),
      [
        ['zoë', 'p1'],
        ['007', undefined],
      ],
      String(content),
    )
})

test('a password keeps its separators, quotes and quoted spaces, and only the first line is a header', async (t) => {
  t.deepEqual(await read(t, 'a,x;y\nb," p,""q"" "\nc,p"q\n"#1",#\nuser,secret2\nauth|7\n'), [
    ['a', 'x;y'],
    ['b', ' p,"q" '],
    ['c', 'p"q'],
    ['#1', '#'],
    ['user', 'secret2'],
    ['auth|7', undefined],
  ])
})

test('a header or quotes allow the names that would otherwise be taken for a title', async (t) => {
  t.deepEqual(
    (await read(t, 'username\ndevice\nJane Doe\n')).map(([name]) => name),
    ['device', 'Jane Doe'],
  )
  t.deepEqual(
    (await read(t, '"Jane Doe"\ndevice\n')).map(([name]) => name),
    ['Jane Doe', 'device'],
  )
})

test('a wrong or ambiguous line of a list of users is named, without its password', async (t) => {
  const cases: [string | Buffer, RegExp][] = [
    ['a\n\nb\na\n', /line 4: a is on line 1 already/],
    ['a,hunter2\n,hunter2\n', /line 2: the name is missing/],
    ['a,hunter2,x\n', /line 1: expected a name and at most a password/],
    ['name,password\na,hunter2,x\n', /line 2: there are more cells/],
    ['a;x\nb,hunter2\n', /line 2: the separator/],
    ['a\n\nb,"hunter2\nc\n', /line 3: a quote is not closed/],
    ['name,key\na,hunter2\n', /line 1: a header must name/],
    ['device,password\na,hunter2\n', /line 1: a header must name/],
    ['a,hunter2\nusername,password\n', /line 2: this looks like a header/],
    ['Benutzername;Passwort\na;hunter2\n', /line 1: this looks like a header/],
    ['Lamp,MQTT Password\na,hunter2\n', /line 1: this looks like a header/],
    ['device,room\na,kitchen\n', /line 1: this looks like a header/],
    ['\nDevices\na\n', /line 2: this looks like a header/],
    ['Our fleet in 2027\n\na\n', /line 1: a name with a space/],
    ['a\nb hunter2\n', /line 2: a name with a space/],
    ['a:hunter2\n', /line 1: a comma, not a colon/],
    ['#\tName\n1\thunter2\n', /line 1: a header must name/],
    ['# id,device\n7,hunter2\n', /line 1: a header must name/],
    ['# Nr;Lampe\n1;hunter2\n2;door\n', /line 2: the first column looks like row numbers/],
    [
      'Username,MQTT username,Password\na,b,hunter2\n',
      /line 1: the usernames may be in "Username" or "MQTT username"/,
    ],
    ['Name,Client ID,Password\na,b,hunter2\n', /line 1: the usernames may be in "Name" or "Client ID"/],
    ['Name,Broker account,Password\na,b,hunter2\n', /line 1: the usernames may be in/],
    ['username,password,password\na,hunter2,x\n', /line 1: the passwords may be in/],
    ['username,Password,New password\na,hunter2,x\n', /line 1: the passwords may be in/],
    ...['#N/A', '#REF!', '#DIV/0!', '#NAME?', '#WERT!', '#NV', '#####', 'Err:502', '=VLOOKUP(A2)'].flatMap(
      (cell): [string, RegExp][] => [
        [`a,${cell}\n`, /line 1: the password is a spreadsheet's error/],
        [`username,password\n${cell},hunter2\n`, /line 2: the name is a spreadsheet's error/],
      ],
    ),
    ...['N/A', 'NULL', 'NaN', '-', '\\N', '********'].map((cell): [string, RegExp] => [
      `a,${cell}\n`,
      /line 1: the password stands for a missing value/,
    ]),
    ...['$7$101$', '$2b$10$', '$argon2id$v=19$', '{SSHA}', 'PBKDF2$sha256$901$'].map(
      (prefix): [string, RegExp] => [`a,${prefix}hunter2hunter2hunter2\n`, /line 1: the password is a hash/],
    ),
    ['zoë\nzoe\u0308\n', /line 2: zoë is on line 1 already/],
    ['a\n#b\n', /line 2: a comment/],
    ['3.56938E+14\n', /line 1: a spreadsheet has rounded/],
    ['a:$7$101$hunter2\n', /line 1: this is a hash/],
    [`a,${'hunter2'.repeat(200)}`, /line 1: the password has more than 1024 bytes/],
    [Buffer.from('a\nzoë\n', 'latin1'), /line 2: this is not UTF-8/],
    ['username\n', /lists no users/],
    ['', /lists no users/],
  ]
  for (const [content, message] of cases)
    t.notRegex((await t.throwsAsync(read(t, content), { message })).message, /hunter2/)
})

test('passwords and numbered names that only resemble mistakes are kept', async (t) => {
  const passwords = ['$ecret$1', '#Nasty', '=x', 'nullify', '0f'.repeat(32), 'e\u0301']
  const users = passwords.map((password, k) => [`${k + 1}`, password])
  t.deepEqual(await read(t, `username,password\n${users.join('\n')}`), users)
})

test('a printed name survives a spreadsheet, and is read back as it was', async (t) => {
  const converted = [
    '007',
    '356938035643809',
    '=1+1',
    '=a"b',
    '+44',
    '-x',
    '@home',
    '1-2',
    '1.10',
    '12:30',
    '1 1/2',
    '2027-01-04 10:00',
    '1e5',
    'MARCH1',
    'true',
  ]
  const plain = ['lamp-1', '42', '10.0.0.1', 'marker1', 'zoë']
  t.deepEqual(['007', '=a"b'].map(cellOf), ['"=""007"""', '"=""=a""""b"""'])
  for (const name of converted) t.regex(cellOf(name), /^"=""/)
  t.deepEqual(plain.map(cellOf), plain)
  const names = [...converted, ...plain, 'Doe, "J"', '#1']
  t.deepEqual(
    (await read(t, `username\n${names.map(cellOf).join('\n')}`)).map(([name]) => name),
    names,
  )
})

test('a generated password has 24 letters and digits', (t) => {
  const passwords = Array.from({ length: 1_000 }, randomPassword)
  t.true(passwords.every((password) => /^[A-Za-z\d]{24}$/.test(password)))
  t.is(new Set(passwords).size, 1_000)
  t.is(new Set(passwords.join('')).size, 62)
})
