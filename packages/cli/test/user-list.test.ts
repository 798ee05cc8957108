/** The files of `jwp users add --from`, as people and spreadsheets save them. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { randomPassword } from '#dist/users/random-password.js'
import { readUserList } from '#dist/users/user-list.js'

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

test('a generated password has 24 letters and digits', (t) => {
  const passwords = Array.from({ length: 1_000 }, randomPassword)
  t.true(passwords.every((password) => /^[A-Za-z\d]{24}$/.test(password)))
  t.is(new Set(passwords).size, 1_000)
  t.is(new Set(passwords.join('')).size, 62)
})
