/** What is a topic, what is a filter, and what matches. */
import { filterMatches, whyNoFilter, whyNoTopic } from '@jwp/protocol'
import test from 'ava'
import * as fc from 'fast-check'

const level = fc.constantFrom('a', 'b', 'ab', '', '$a', 'ß')
const topicLevels = fc.array(level, { minLength: 1, maxLength: 5 })
const filterLevels = fc
  .tuple(fc.array(fc.oneof(level, fc.constant('+')), { maxLength: 5 }), fc.boolean())
  .filter(([levels, isOpen]) => levels.length > 0 || isOpen)
  .map(([levels, isOpen]) => (isOpen ? [...levels, '#'] : levels))

/** A reference implementation of the MQTT standard's matching rules. */
function matches([chosen, ...others]: readonly string[], [level, ...rest]: readonly string[]): boolean {
  if (chosen === '#') return true
  if (chosen === undefined || level === undefined) return chosen === level
  return (chosen === '+' || chosen === level) && matches(others, rest)
}

test('a topic filter matches as the MQTT standard specifies', async (t) => {
  let matched = 0
  await fc.assert(
    fc.property(filterLevels, topicLevels, (filter, topic) => {
      const isHidden = topic[0]!.startsWith('$') && ['+', '#'].includes(filter[0]!)
      const expected = !isHidden && matches(filter, topic)
      if (expected) matched++
      t.is(filterMatches(filter.join('/'), topic.join('/')), expected)
    }),
    { numRuns: 2_000 },
  )
  t.true(matched > 50)
})

test('a filter without wildcards matches the topic of this name alone', async (t) => {
  await fc.assert(
    fc.property(topicLevels, topicLevels, (one, other) => {
      t.is(filterMatches(one.join('/'), other.join('/')), one.join('/') === other.join('/'))
    }),
  )
})

for (const topic of ['a', '/', 'team/red', 'a//b', 'größe/部屋', 'x'.repeat(512), 'a b', '🌲'.repeat(128)])
  test(`a valid topic: ${topic.slice(0, 20)}`, (t) => {
    t.is(whyNoTopic(topic), undefined)
    t.is(whyNoFilter(topic), undefined, 'and a filter')
  })

for (const filter of ['#', '+', 'a/#', '+/+', 'a/+/b', '/#'])
  test(`valid as a filter but not as a topic: ${filter}`, (t) => {
    t.is(whyNoFilter(filter), undefined)
    t.is(whyNoTopic(filter), 'a topic must not contain + or #')
  })

const neither: readonly (readonly [unknown, string])[] = [
  ['', 'must not be empty'],
  ['x'.repeat(513), 'at most 512 bytes'],
  ['ß'.repeat(257), 'at most 512 bytes'],
  ['a\nb', 'must not contain control characters'],
  ['a\u0000', 'must not contain control characters'],
  ['\ud800', 'unpaired surrogates'],
  ['/'.repeat(32), 'at most 32 levels'],
  ['$SYS/load', 'reserved'],
  ['$user', 'reserved'],
  ['$user/', 'one owner'],
  [7, 'a string'],
  [null, 'a string'],
]
for (const [value, why] of neither)
  test(`neither topic nor filter: ${JSON.stringify(value).slice(0, 20)}, ${why}`, (t) => {
    t.true(whyNoTopic(value)?.includes(why))
    t.true(whyNoFilter(value)?.includes(why))
  })

for (const filter of ['a+', 'a/b#', '#/a', 'a/#/b', '++', '+#'])
  test(`an invalid filter: ${filter}`, (t) => {
    t.true(whyNoFilter(filter)?.startsWith('in a filter'))
  })
