/** What a heartbeat's echo says of the way, and what it does not. */
import test from 'ava'
import { Liveness } from '#dist/core/replication/tree/liveness.js'
import { Ground } from './support/pieces.js'
import { partial } from './support/partial.js'

type Peer = Parameters<Liveness['beat']>[0]

interface Bench {
  readonly liveness: Liveness
  readonly peer: Peer
  readonly time: { nowMs: number }
}

function livenessWithOnePeer(): Bench {
  const ground = new Ground({ timing: { silenceLimitMs: 1_000, heartbeatEveryMs: 250 } })
  const { time, links } = ground
  const peer = links.get(ground.openLink('x', 'unknown'))!
  time.nowMs = 100_000
  return {
    liveness: new Liveness(
      partial({
        ...{ time, links, options: ground.options, outbox: ground.outbox },
        turnChanges: { note: () => undefined },
        appliedFor: () => 7,
      }),
    ),
    peer,
    time,
  }
}

test('half of the time between question and echo is the latency', (t) => {
  const { liveness, peer, time } = livenessWithOnePeer()
  liveness.beat(peer, { type: 'HEARTBEAT', sentMs: 1, echoMs: time.nowMs - 30 })
  t.is(peer.latencies.medianMs(), 15)
})

test('an echo that lay in the socket while we slept says nothing about the way', (t) => {
  const { liveness, peer, time } = livenessWithOnePeer()
  const askedMs = time.nowMs
  time.nowMs += 2_000
  liveness.wake(askedMs + 250)
  liveness.beat(peer, { type: 'HEARTBEAT', sentMs: 1, echoMs: askedMs })
  t.is(peer.latencies.medianMs(), undefined)
  const nextMs = time.nowMs
  time.nowMs += 10
  liveness.beat(peer, { type: 'HEARTBEAT', sentMs: 1, echoMs: nextMs })
  t.is(peer.latencies.medianMs(), 5)
})

test('part of a message is a sign of life from a peer, but not from a stranger', (t) => {
  const { liveness, peer, time } = livenessWithOnePeer()
  peer.heardMs = time.nowMs
  for (const purpose of ['child', 'parent'] as const) {
    peer.purpose = purpose
    time.nowMs += 900
    liveness.progressed(peer)
    t.is(peer.heardMs, time.nowMs)
  }
  peer.purpose = 'unknown'
  time.nowMs += 900
  liveness.progressed(peer)
  t.is(peer.heardMs, time.nowMs - 900)
})

test('the silence limit of a long line is four round trips and a heartbeat, and of a short one what was set', (t) => {
  const limitOf = (roundTripMs: number, measuredMs?: number): number => {
    const { liveness, peer } = livenessWithOnePeer()
    peer.purpose = 'child'
    peer.heardMs = 0
    peer.sentMs = 1e9
    peer.beatMs = 1e9
    peer.roundTripMs = roundTripMs
    peer.latencyMs = measuredMs === undefined ? undefined : measuredMs / 2
    return liveness.nextDeadlineMs()!
  }
  t.is(limitOf(1), 1_000)
  t.is(limitOf(500), 2_250)
  t.is(limitOf(500, 10), 1_000, 'what heartbeats measure counts for more than the opening')
  t.is(limitOf(1, 800), 3_450)
  t.is(limitOf(1e6), 4_250, 'bounded')
})

/** A server with such neighbours, whose last words to all of them were said now. */
function neighbours(...purposes: readonly ('parent' | 'child')[]) {
  const ground = new Ground({ timing: { silenceLimitMs: 1_000, heartbeatEveryMs: 250 } })
  const { time, links, outbox, options } = ground
  time.nowMs = 100_000
  const peers = purposes.map((purpose, k) => links.get(ground.openLink(`s${k}`, purpose))!)
  outbox.take()
  const liveness = new Liveness(
    partial({
      ...{ time, links, options, outbox },
      turnChanges: { note: () => undefined },
      appliedFor: () => 7,
    }),
  )
  /** To which of them heartbeats leave now. */
  const sent = (): number[] =>
    outbox
      .take()
      .flatMap((effect) =>
        effect.type === 'send' && effect.message.type === 'HEARTBEAT'
          ? [peers.findIndex(({ link }) => link === effect.link)]
          : [],
      )
  return { liveness, time, peers, sent }
}

test("a parent's heartbeat is passed on, and answered, in the same moment; a child's is not", (t) => {
  const { liveness, time, peers, sent } = neighbours('parent', 'child', 'child')
  time.nowMs += 237
  liveness.beat(peers[1]!, { type: 'HEARTBEAT', sentMs: 1, echoMs: undefined })
  t.deepEqual(sent(), [])
  liveness.beat(peers[0]!, { type: 'HEARTBEAT', sentMs: 1, echoMs: undefined })
  t.deepEqual(sent(), [0, 1, 2])
  liveness.beat(peers[0]!, { type: 'HEARTBEAT', sentMs: 2, echoMs: undefined })
  t.deepEqual(sent(), [], 'a parent that beats often is answered no more often for it')
})

test('without a word of the parent each neighbour hears of us all the same, and then in each heartbeat interval', (t) => {
  const { liveness, time, peers, sent } = neighbours('parent', 'child')
  t.is(liveness.nextDeadlineMs(), time.nowMs + 500)
  peers[1]!.sentMs += 100
  time.nowMs += 500
  t.deepEqual(liveness.tick(), [])
  t.deepEqual(sent(), [0, 1], 'what is due soon leaves as well')
  t.is(liveness.nextDeadlineMs(), time.nowMs + 250)
})

test('a parent that was not answered hears of us within the heartbeat interval', (t) => {
  const { liveness, time, peers, sent } = neighbours('parent', 'child')
  time.nowMs += 100
  liveness.heard(peers[0]!)
  t.is(liveness.nextDeadlineMs(), time.nowMs + 150)
  time.nowMs += 150
  t.deepEqual(liveness.tick(), [])
  t.deepEqual(sent(), [0, 1])
})

test('a server without a parent beats before its children do by themselves', (t) => {
  const { liveness, time } = neighbours('child', 'child')
  t.is(liveness.nextDeadlineMs(), time.nowMs + 237)
})

test('who has been silent for too long is sent nothing more', (t) => {
  const { liveness, time, peers, sent } = neighbours('child', 'child')
  peers[1]!.heardMs += 500
  time.nowMs += 1_000
  t.deepEqual(
    liveness.tick().map(({ link }) => link),
    [peers[0]!.link],
  )
  t.deepEqual(sent(), [1])
})

test('a slow first echo does not inflate the latency, but repeated ones raise it', (t) => {
  const { liveness, peer, time } = livenessWithOnePeer()
  peer.roundTripMs = 2
  const latencies = [300, 300, 300].map((roundTripMs) => {
    liveness.beat(peer, { type: 'HEARTBEAT', sentMs: 1, echoMs: time.nowMs - roundTripMs })
    return peer.latencyMs
  })
  t.deepEqual(latencies, [4, 4, 150])
})
