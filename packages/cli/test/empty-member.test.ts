import test from 'ava'
import { nextStep, type Answer, type ListedMember } from '#dist/actions/etcd/empty-member.js'

const unused = (name: string): ListedMember => ({ name, peerURLs: [`peer-${name}`] })
const started = (name: string): ListedMember => ({ ...unused(name), clientURLs: [`client-${name}`] })
const others = [started('b'), started('c')]

/** What b or c may answer to the empty member a. */
const answers = {
  silent: { kind: 'silent', why: 'refused' },
  empty: { kind: 'empty' },
  starting: { kind: 'running', members: ['a', 'b', 'c'].map(unused) },
  withoutUs: { kind: 'running', members: [unused('a'), ...others] },
  remembersUs: { kind: 'running', members: [started('a'), ...others] },
  removedUs: { kind: 'running', members: others },
  addedUsAgain: { kind: 'running', members: [{ peerURLs: ['peer-a'] }, ...others] },
  replaying: { kind: 'running', members: [] },
} as const
type Name = keyof typeof answers

const stepFor = (b: Name, c: Name) =>
  nextStep('peer-a', [
    { name: 'b', ...answers[b] },
    { name: 'c', ...answers[c] },
  ] as Answer[])

test('an empty etcd member founds a cluster only if both others answer that it has never run', (t) => {
  const names = Object.keys(answers) as Name[]
  const neverRun: Name[] = ['empty', 'starting', 'withoutUs']
  for (const b of names)
    for (const c of names)
      t.is(stepFor(b, c).kind === 'found', neverRun.includes(b) && neverRun.includes(c), `${b}, ${c}`)
})

test('an empty etcd member that has run is replaced only while both others run', (t) => {
  for (const each of ['remembersUs', 'removedUs', 'addedUsAgain'] as const) {
    t.deepEqual(stepFor(each, 'remembersUs'), { kind: 'replace', clientUrls: ['client-b', 'client-c'] })
    t.deepEqual(stepFor(each, 'silent'), { kind: 'wait', why: 'no answer from c (refused)' })
    t.like(stepFor(each, 'empty'), { kind: 'wait' })
  }
})
