/** An orphan's verdict on an election poll, as a table of cases, and the ranking of candidates. */
import test from 'ava'
import { asLinkId, asServerId, asServerName, notAnHeir, type Address, type Position } from '@jwp/protocol'
import { judgePoll, type ElectionFacts } from '#dist/core/replication/election/available-election.js'
import { isBetterPosition } from '#dist/core/replication/election/position.js'
import type { Candidate, PollAnswer } from '#dist/core/replication/election/poll.js'

const position = (epochNumber: number, index: number, rank: number, id: string): Position => ({
  epochNumber,
  index,
  rank,
  id: asServerId(id),
})

const own = position(3, 100, 1, 'm#1')
const better = position(3, 101, 5, 'z#1')
const worse = position(3, 99, 0, 'a#1')

function candidate(name: string, answer: PollAnswer): Candidate {
  const address: Address = { name: asServerName(name), host: name, port: 1, secret: '' }
  return {
    key: name,
    address,
    link: asLinkId(1),
    dialledMs: 0,
    isConnected: false,
    askedMs: undefined,
    answer,
  }
}

/**
 * The election's input for a server in the line of succession (an heir) of the dead root r. The other heirs are h and
 * i. Server c is known, but is not an heir.
 */
function facts(answers: Record<string, PollAnswer>, more: Partial<ElectionFacts> = {}): ElectionFacts {
  return {
    candidates: Object.entries(answers).map(([name, answer]) => candidate(name, answer)),
    own,
    wasHeir: true,
    pathKeys: ['r'],
    heirKeys: ['h', 'i'],
    ageMs: 10,
    graceMs: 2_000,
    freshAloneMs: 0,
    isExpectedElsewhere: false,
    ...more,
  }
}

const gone: PollAnswer = { is: 'gone' }
const silent: PollAnswer = { is: 'silent' }
const worseOrphan: PollAnswer = { is: 'orphan', position: worse }
const betterOrphan: PollAnswer = { is: 'orphan', position: better }

/** A restarted server's connection to c is established, but c has not begun the handshake. */
const queued = (ageMs: number, isConnected = true): ElectionFacts => {
  const candidates = [{ ...candidate('c', { is: 'dialling' }), isConnected }]
  return facts({}, { candidates, wasHeir: false, pathKeys: [], heirKeys: [], ageMs })
}

/** The same for an heir's connection to h. A root that has shut down is not polled. */
const queuedAtHeir = (ageMs: number, root?: PollAnswer): ElectionFacts => {
  const heir = { ...candidate('h', { is: 'dialling' }), isConnected: true }
  return facts({}, { candidates: root === undefined ? [heir] : [candidate('r', root), heir], ageMs })
}

const table: readonly (readonly [string, ElectionFacts, 'take-over' | 'wait'])[] = [
  [
    'a successor of the root takes over at once if all other successors are dead or rank lower',
    facts({ r: gone, h: gone, i: worseOrphan }),
    'take-over',
  ],
  ['an orphan waits for a better-ranked orphan', facts({ r: gone, h: betterOrphan, i: gone }), 'wait'],
  [
    'the wait for a better-ranked orphan has no limit',
    facts({ r: gone, h: betterOrphan, i: gone }, { ageMs: 1e9 }),
    'wait',
  ],
  [
    'an orphan never takes over while its configured parent is alive',
    facts({ r: silent }, { wasHeir: false, ageMs: 1e9, isExpectedElsewhere: true }),
    'wait',
  ],
  [
    'a successor of the root waits if another is connected but silent',
    facts({ r: gone, h: silent, i: gone }),
    'wait',
  ],
  [
    'a successor of the root waits if another is unreachable, and so may be alive',
    facts({ r: gone, h: { is: 'unreachable' }, i: gone }),
    'wait',
  ],
  [
    'a successor of the root waits if any other server is connected but silent',
    facts({ r: gone, h: gone, i: gone, c: silent }),
    'wait',
  ],
  [
    'an unreachable contact is ignored, since it is not a successor of the root',
    facts({ r: gone, h: gone, i: gone, c: { is: 'unreachable' } }),
    'take-over',
  ],
  ['a successor does not wait for the lost root itself', facts({ r: silent, h: gone, i: gone }), 'take-over'],
  [
    'a successor of the root waits while another server is busy merging',
    facts({ r: gone, h: gone, i: gone, c: { is: 'busy' } }),
    'wait',
  ],
  [
    'a server outside the line of succession waits for the grace period',
    facts({ r: gone, h: gone, i: gone }, { wasHeir: false }),
    'wait',
  ],
  [
    'a server outside the line of succession takes over after the grace period',
    facts({ r: gone, h: gone, i: gone }, { wasHeir: false, ageMs: 2_001 }),
    'take-over',
  ],
  [
    'an unaccounted server extends the wait to three grace periods',
    facts({ c: silent }, { wasHeir: false, ageMs: 2_001 }),
    'wait',
  ],
  [
    'an orphan takes over after three grace periods',
    facts({ c: silent }, { wasHeir: false, ageMs: 6_001 }),
    'take-over',
  ],
  ['a restarted server waits for a server that has queued its connection', queued(5_999), 'wait'],
  ['a restarted server waits three grace periods for a queued connection', queued(6_001), 'take-over'],
  [
    'a restarted server waits one grace period for a host that does not answer',
    queued(2_001, false),
    'take-over',
  ],
  ["after the root's crash, an heir waits for a queued connection", queuedAtHeir(5_999, gone), 'wait'],
  ["after the root's shutdown, an heir waits for a queued connection", queuedAtHeir(5_999), 'wait'],
  ['an heir waits three grace periods for a queued connection', queuedAtHeir(6_001, gone), 'take-over'],
  [
    'an heir whose root is silent too waits one grace period',
    queuedAtHeir(2_001, { is: 'dialling' }),
    'take-over',
  ],
  [
    'an orphan with an empty log waits longer',
    facts({ c: gone }, { wasHeir: false, ageMs: 2_001, freshAloneMs: 10_000 }),
    'wait',
  ],
]

for (const [title, given, expected] of table) {
  test(`election: ${title}`, (t) => {
    t.is(judgePoll(given).is, expected)
  })
}

test('an election winner concludes that it is the only running server only if all others are known to be dead, not merely silent', (t) => {
  const certain = (answers: Record<string, PollAnswer>): boolean => {
    const verdict = judgePoll(facts(answers))
    return verdict.is === 'take-over' && verdict.allGone
  }
  t.true(certain({ r: gone, h: gone, i: gone }))
  t.false(certain({ r: gone, h: gone, i: worseOrphan }))
  t.false(certain({ r: silent, h: gone, i: gone }))
})

test("an unrelated server that alternates between dead and unreachable does not delay the election of the root's successor", (t) => {
  const picture = (c: PollAnswer): string | undefined => {
    const verdict = judgePoll(facts({ r: gone, h: gone, i: gone, c }))
    return verdict.is === 'take-over' ? verdict.fingerprint : undefined
  }
  t.is(picture(gone), picture({ is: 'unreachable' }))
})

test('candidates rank by newer term, then longer log, then order of succession, then lower id', (t) => {
  const falling = [
    position(4, 1, notAnHeir, 'z#1'),
    position(3, 101, notAnHeir, 'z#1'),
    position(3, 100, 0, 'z#1'),
    position(3, 100, 1, 'a#1'),
    position(3, 100, 1, 'b#1'),
  ]
  for (const [i, a] of falling.entries()) {
    for (const [j, b] of falling.entries()) t.is(isBetterPosition(a, b), i < j, `${i} against ${j}`)
  }
})
