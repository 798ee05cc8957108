/** Table columns line up on the terminal for names in any script. */
import stringWidth from 'string-width'
import test from 'ava'
import { plain } from '#dist/shared/terminal/palette.js'
import { textColumns } from '#dist/shared/terminal/text-columns.js'

test('wide characters, combining marks and emoji do not shift table columns', (t) => {
  const names = ['ann', '東京', 'ｆｕｌｌ', 'e\u0301te\u0301', '👩‍👩‍👧', '🇨🇭', '']
  const lines = textColumns(
    names.map((text) => [{ text }, { text: '7', align: 'right' as const }, { text: 'end' }]),
    plain,
  )
  t.is(lines.length, names.length)
  const columns = lines.map((line) => stringWidth(line.slice(0, line.lastIndexOf('end'))))
  t.deepEqual(
    columns,
    names.map(() => columns[0]!),
  )
})

test('control characters in a cell are escaped, and measured in their escaped form', (t) => {
  const [steering, other] = textColumns(
    [
      [{ text: 'a\u001b[2J' }, { text: 'end' }],
      [{ text: 'b' }, { text: 'end' }],
    ],
    plain,
  )
  t.false(steering!.includes('\u001b'))
  t.is(steering!.indexOf('end'), other!.indexOf('end'))
})
