import test from 'ava'
import { copyActivity } from '#dist/core/publishing/activity-copy.js'

test('a value whose content JSON would drop is refused, and an empty object is not', (t) => {
  for (const value of [new Map([['a', 1]]), new Set([1]), new ArrayBuffer(3), Promise.resolve({ a: 1 })])
    t.like(copyActivity(value, true), {
      ok: false,
      info: `an activity must be a JSON object, not of the type ${value.constructor.name}`,
    })
  t.like(copyActivity({}, true), { ok: true, activity: {} })
})
