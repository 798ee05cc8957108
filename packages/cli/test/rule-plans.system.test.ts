/** Every intermediate state of an apply, judged by the server's own ACL evaluator and policy index. */
import { accessKinds, changedRule, type PublisherId } from '@jwp/protocol'
import test from 'ava'
import * as fc from 'fast-check'
import { planAcl } from '#dist/actions/rules/acl-plan.js'
import { hasPlaceholders, ruleKey, type AclRule } from '#dist/actions/rules/acl-rule.js'
import {
  applyChange,
  changesBetween,
  peakSize,
  setOf,
  type Change,
  type RuleSet,
} from '#dist/actions/rules/changes.js'
import { planRetention, type Policy } from '#dist/actions/rules/retention-plan.js'
import type * as Evaluator from '../../server/dist/core/broker/acl/access-rules.js'
import type * as StoredRules from '../../server/dist/core/broker/common/stored-rules.js'
import type * as Policies from '../../server/dist/core/broker/retention/policy-index.js'

const fromBroker = async <Module>(file: string): Promise<Module> =>
  (await import(new URL(`broker/${file}.js`, import.meta.resolve('@jwp/server/core')).href)) as Module
const { AccessRules } = await fromBroker<typeof Evaluator>('acl/access-rules')
const { storedKeyOf } = await fromBroker<typeof StoredRules>('common/stored-rules')
const { PolicyIndex } = await fromBroker<typeof Policies>('retention/policy-index')

/** The initial state, and that after each step. */
function statesOf<Item>(initial: RuleSet<Item>, phases: Change<Item>[][]): RuleSet<Item>[] {
  const states = [initial]
  for (const change of phases.flat()) {
    const next = new Map(states.at(-1))
    applyChange(next, change)
    states.push(next)
  }
  return states
}

const topics = ['a', 'b', 'a/a', 'a/b', 'b/a', 'b/b', 'a/a/a', 'a/b/a', 'a/ann', 'a/{user}', 'c/c']
const filters = ['#', '+', '+/#', '+/+', 'a', 'a/#', 'a/+', '+/b', 'a/b', 'a/+/#', 'b/#', '$broadcast']
const aclFilters = [
  ...filters,
  'a/ann',
  'a/{user}',
  '{client}/#',
  '$dead/#',
  '$presence',
  '$sys/events',
  '$user/#',
  '$user/{user}',
]
const subjects = [
  { username: 'anonymous' },
  { username: 'ann', clientId: 'a' },
  { username: 'bob' },
  { username: 'a/b', clientId: 'b' },
]

function allowedBy(rules: RuleSet<AclRule>, isOpen: boolean): boolean[] {
  const rows = [...rules.values()].map((rule) =>
    changedRule(undefined, { ...storedKeyOf(rule), verdict: rule.verdict, knows: [] }, [
      'server' as PublisherId,
      1,
    ]),
  )
  const acl = new AccessRules(rows, isOpen)
  return subjects.flatMap((subject) => [
    ...[...topics, undefined, '$dead/g/a/b', '$user/ann'].flatMap((topic) => [
      acl.allows(subject, 'publish', topic),
      acl.allows(subject, 'subscribe', topic),
    ]),
    ...['g', 'ann', 'other', '{user}'].map((name) => acl.allowsGroup(subject, name)),
    // Check only subscribing, because no rule can allow a client to publish to this topic.
    acl.allows(subject, 'subscribe', '$sys/events'),
    acl.opens(subject, 'a/#'),
    acl.allowsPresence(subject),
  ])
}

const isWithin = (some: boolean[], all: boolean[]): boolean => some.every((is, k) => !is || all[k])

function ruleSets(kinds: readonly AclRule['may'][]): fc.Arbitrary<RuleSet<AclRule>[]> {
  const verdict = fc.constantFrom(undefined, undefined, 'allow', 'allow', 'deny')
  const row = fc.constantFrom(...kinds).chain((may) =>
    fc.record({
      may: fc.constant(may),
      who: fc.constantFrom('everyone', 'anonymous', 'users', 'user:ann', 'user:a/b', 'user:anonymous'),
      filter: fc.constantFrom(...(may === 'group' ? ['g', 'g', 'ann', '+', '#', '{user}'] : aclFilters)),
      literal: fc.boolean(),
      verdicts: fc.tuple(verdict, verdict),
    }),
  )
  return fc.array(row, { maxLength: 10 }).map((rows) =>
    [0, 1].map((side) => {
      const rules = rows.flatMap(({ verdicts, literal, ...key }): AclRule[] => {
        const rule = verdicts[side] && { ...key, verdict: verdicts[side] }
        return rule === undefined ? [] : [{ ...rule, ...(literal && hasPlaceholders(rule) && { literal }) }]
      })
      return setOf(rules, ruleKey)
    }),
  )
}

for (const kinds of [['subscribe'], ['group'], accessKinds] as const)
  test(`each step of applying an ACL file allows no more than the old or the new rules do, even after an interruption: ${kinds.join(', ')}`, async (t) => {
    const property = fc.property(ruleSets(kinds), fc.boolean(), fc.nat(), ([old, next], isOpen, stop) => {
      const bounds = [allowedBy(old!, isOpen), allowedBy(next!, isOpen)]
      const whole = statesOf(old!, planAcl(old!, next!, isOpen))
      const interrupted = whole[stop % whole.length]!
      const resumed = statesOf(interrupted, planAcl(interrupted, next!, isOpen))
      return (
        [...whole, ...resumed]
          .map((state) => allowedBy(state, isOpen))
          .every((allowed) => bounds.some((bound) => isWithin(allowed, bound))) &&
        [whole, resumed].every((states) => changesBetween(states.at(-1)!, next!).length === 0) &&
        planAcl(next!, next!, isOpen).flat().length === 0
      )
    })
    await t.notThrowsAsync(fc.assert(property, { numRuns: 1_000 }))
  })

const allowing = (...lines: string[]): RuleSet<AclRule> =>
  setOf(
    lines
      .map((line) => line.split(' '))
      .map(([may, filter, who]) => ({ verdict: 'allow', may, filter, who }) as AclRule),
    ruleKey,
  )

test('widening or narrowing an allow rule never denies what both versions allow', (t) => {
  for (const [isOpen, ...pair] of [
    [false, allowing('subscribe a/+ users'), allowing('subscribe # everyone')],
    [false, allowing('publish a/ann user:ann'), allowing('publish a/{user} users')],
    [false, allowing('group g user:ann'), allowing('group g users')],
    [true, allowing('group g user:ann'), allowing('group g users')],
    [true, allowing('group g user:ann'), allowing()],
  ] as const)
    for (const [old, next] of [pair, pair.toReversed()])
      for (const state of statesOf(old!, planAcl(old!, next!, isOpen)))
        t.true(isWithin(allowedBy(pair[0], isOpen), allowedBy(state, isOpen)))
})

test('applying an ACL file temporarily needs one extra rule to widen a rule, and none to replace it with an unrelated one', (t) => {
  const old = allowing('publish a users')
  t.is(peakSize(1, planAcl(old, allowing('publish b users'), false).flat()), 1)
  t.is(peakSize(1, planAcl(old, allowing('publish # users'), false).flat()), 2)
})

/**
 * For each topic, whether `state` retains at least as much as `bound`: the same policy applies, and no extra topic
 * shares that policy's byte limit.
 */
function keepsAsMuch(state: RuleSet<Policy>, bound: RuleSet<Policy>): boolean[] {
  const [now, then] = [state, bound].map((policies) => {
    const index = new PolicyIndex([...policies.values()])
    return [...topics, '$broadcast'].map((topic) => JSON.stringify(index.covering(topic)))
  })
  return now!.map(
    (policy, k) =>
      policy === then![k] &&
      (policy === undefined || now!.every((other, i) => other !== policy || then![i] === policy)),
  )
}

test('each step of applying a retention file keeps as much of a topic as its old or new policy does, even after an interruption', async (t) => {
  const policies = fc
    .array(fc.record({ filter: fc.constantFrom(...filters), bytes: fc.constantFrom(1, 2) }))
    .map((all) => setOf<Policy>(all, ({ filter }) => filter))
  const property = fc.property(policies, policies, fc.nat(), (old, next, stop) => {
    const whole = statesOf(old, planRetention(old, next))
    const interrupted = whole[stop % whole.length]!
    const resumed = statesOf(interrupted, planRetention(interrupted, next))
    return (
      [...whole, ...resumed].every((state) =>
        isWithin(
          keepsAsMuch(state, old).map((is) => !is),
          keepsAsMuch(state, next),
        ),
      ) &&
      [whole, resumed].every((states) => changesBetween(states.at(-1)!, next).length === 0) &&
      planRetention(next, next).flat().length === 0
    )
  })
  await t.notThrowsAsync(fc.assert(property, { numRuns: 1_000 }))
})
