/**
 * Every seed that ever failed, with what it found; add yours, never remove one. A change of what is drawn from a seed
 * (draw-plan.ts, draw-faults.ts) gives these numbers other worlds: they stay worth a run, and the stories behind the
 * worst are told in test/transcripts, which no drawing changes.
 */
import test from 'ava'
import type { FaultMix } from '@jwp/simulator'
import { keepsItsPromises } from '../support/worlds.js'

interface KeptSeed {
  readonly seed: number
  readonly faults: FaultMix
  readonly found: string
}

const keptSeeds: readonly KeptSeed[] = [
  { seed: 1, faults: 'none', found: "a marker's old timestamp made retention drop a new log after a second" },
  { seed: 7, faults: 'none', found: 'checker: trees founded apart have no order in common before they meet' },
  { seed: 30, faults: 'processes', found: 'only a leaf knew the other tree, so that the two never merged' },
  {
    seed: 100,
    faults: 'processes',
    found: 'busy loop: the first "I would take you" died while others were asked',
  },
  {
    seed: 109,
    faults: 'processes',
    found: 'checker: which servers count as known when all that a server knew have died',
  },
  { seed: 130, faults: 'processes', found: 'the same' },
  { seed: 354, faults: 'processes', found: 'two roots that knew each other only through their children' },
  { seed: 30, faults: 'all', found: 'checker: one order judged in a run with two terms at once' },
  { seed: 51, faults: 'all', found: 'checker: "everywhere" judged by servers that were cut off already' },
  { seed: 90, faults: 'all', found: 'busy loop of an orphan, as seed 100' },
  { seed: 165, faults: 'all', found: 'the same' },
  { seed: 178, faults: 'all', found: 'the same' },
  {
    seed: 4202,
    faults: 'all',
    found: 'busy loop: a root whose whole core lags has a deadline that never moves',
  },
  {
    seed: 5149,
    faults: 'all',
    found: 'busy loop: with slow links the wait for nearer ancestors outlived the poll',
  },
  { seed: 6235, faults: 'all', found: 'the same' },
  { seed: 6322, faults: 'all', found: 'the same' },
  {
    seed: 20006,
    faults: 'all',
    found: 'a root may sleep no longer than a silence limit and two polls without two orders',
  },
  {
    seed: 20447,
    faults: 'all',
    found: 'a tail of markers, cut above, stayed below for ever in a silent network',
  },
  { seed: 21539, faults: 'all', found: 'as 20006, with a partition' },
  { seed: 21733, faults: 'all', found: 'the same' },
  { seed: 22363, faults: 'all', found: 'the same' },
  { seed: 30687, faults: 'all', found: 'the same' },
  {
    seed: 200017,
    faults: 'processes',
    found: 'checker: a brief term whose root and in-sync children died one after the other',
  },
  {
    seed: 30868,
    faults: 'all',
    found: 'checker: a term that died with its in-sync children inside an election',
  },
  {
    seed: 71424,
    faults: 'all',
    found: 'busy loop: fractions of milliseconds, a limit that came and was not yet reached',
  },
  {
    seed: 97060217,
    faults: 'processes',
    found: 'checker: a user who registered one name in two trees is told that it is lost, when they meet',
  },
  {
    seed: 66,
    faults: 'far',
    found:
      'refusals from afar came after the end of every other poll, so that no two polls gave the same picture',
  },
  {
    seed: 149,
    faults: 'all',
    found:
      'roll call: a login on its way was applied while others were asked, and its server had answered before it died',
  },
  { seed: 9, faults: 'people', found: 'checker: a server whose machine sleeps is given up without a word' },
  {
    seed: 700009,
    faults: 'people',
    found:
      'a user who returned just before an older plain connection of the user was reset began after what was written to that, read or not',
  },
  {
    seed: 800090,
    faults: 'far',
    found:
      'a client more than a second away never got a connection: its limit for that was the same for ever',
  },
  {
    seed: 800076,
    faults: 'processes',
    found:
      'a plain client that was killed just before its server sent it elsewhere counted as having read all of it',
  },
  {
    seed: 810069,
    faults: 'all',
    found:
      'world: who showed a copied session across a partition knew no server but one that had died for good',
  },
  {
    seed: 4,
    faults: 'none',
    found: 'a late subscription began although its program had had no room for what was said before',
  },
  {
    seed: 364,
    faults: 'all',
    found:
      'what was forbidden when it was said, and is retained and allowed now, counted as had when another server went on with the past',
  },
  {
    seed: 4001,
    faults: 'all',
    found:
      'asked for the past since a time that was still to come, the second server left out what the first one had promised',
  },
  {
    seed: 3801,
    faults: 'processes',
    found:
      'a subscription that began at a server that was behind missed what other subscriptions of its program had had already',
  },
  {
    seed: 270,
    faults: 'all',
    found:
      'checker: a line that a reader cannot take came after a newer one of its publisher, and counts as had like any other',
  },
  {
    seed: 1001141,
    faults: 'processes',
    found: 'checker: where a tree is founded anew, nobody knows what devices had subscribed to',
  },
  {
    seed: 30018,
    faults: 'processes',
    found:
      'checker: a server died before it had told that some of the past was dropped while a slow reader was getting it',
  },
  {
    seed: 910103,
    faults: 'all',
    found:
      'checker: topics that are chosen at a server that is behind bring older messages after newer ones of others',
  },
  {
    seed: 2000678,
    faults: 'processes',
    found: 'simulator: a drain ended long after the harm, and clients moved when all should be calm',
  },
  {
    seed: 2000772,
    faults: 'processes',
    found: 'checker: a server that had just begun to leave counted as gone since an earlier one ended there',
  },
  {
    seed: 2001082,
    faults: 'people',
    found: 'checker: what a forgotten publisher sends again is logged again, and comes again without a cut',
  },
  {
    seed: 2001032,
    faults: 'disk',
    found:
      'checker: a side that was apart had dropped messages and forgotten their session, so no skip names them',
  },
  {
    seed: 2001156,
    faults: 'people',
    found: 'a machine woke up, read an old answer to its offer, and sent a client to a server that was dead',
  },
  {
    seed: 2002358,
    faults: 'people',
    found: 'simulator: a banned user gave up for good, though what ended the ban was on its way',
  },
  {
    seed: 2002800,
    faults: 'all',
    found: 'a server warned of a lost message where a withdrawal gave way to its own message',
  },
  {
    seed: 2003181,
    faults: 'all',
    found: 'checker: what a reader of topics was told that it had missed got a later place in another log',
  },
  {
    seed: 2003558,
    faults: 'people',
    found: 'who had lost a name when two trees met stayed in under it until its own registration came back',
  },
  {
    seed: 2003756,
    faults: 'people',
    found: 'checker: of more than 16 visits with something undelivered the two oldest become one',
  },
  {
    seed: 2003888,
    faults: 'people',
    found: 'checker: a new secret whose entry was cut, and on its way up again, counted as an old one',
  },
  {
    seed: 2004322,
    faults: 'disk',
    found: 'a client that asks for held did not see its last message come back, and left a sound server',
  },
  {
    seed: 2005414,
    faults: 'all',
    found: 'checker: silence was expected before a user who was sent on, and never came, was given up',
  },
  {
    seed: 2005952,
    faults: 'disk',
    found:
      'the successor of a drained root left at once, and the next heir took over without asking the old root',
  },
  {
    seed: 2006840,
    faults: 'all',
    found: 'simulator: a machine that was woken early had its monotonic watch set back',
  },
  {
    seed: 1002598,
    faults: 'disk',
    found:
      'a server was declared gone by mistake while a logout there was on its way: what that user had confirmed came again',
  },
  {
    seed: 1001646,
    faults: 'people',
    found:
      'who logged in before the log told the end of an older connection to the same server got again what that had confirmed',
  },
  {
    seed: 22263,
    faults: 'all',
    found:
      'a client that was sent on right after its login was closed there by what the log told late of the first server, for ever',
  },
  {
    seed: 2000146,
    faults: 'disk',
    found: 'an orphan let an operator raise the level, and then joined a tree of old servers',
  },
  {
    seed: 2000020,
    faults: 'all',
    found: 'world: the last living server never got the software that was installed for it',
  },
  {
    seed: 2000395,
    faults: 'all',
    found: 'servers blamed a second program for messages that their own client had withdrawn',
  },
  {
    seed: 2000354,
    faults: 'disk',
    found: 'a server came back with a queued message of a forgotten session: it waited at the root for ever',
  },
  {
    seed: 2000404,
    faults: 'processes',
    found: 'checker: a login cannot list what another program of its device subscribes to meanwhile',
  },
  {
    seed: 2002290,
    faults: 'disk',
    found: 'world: the last server was ended, since a newcomer lived that was about to be refused',
  },
  {
    seed: 2004324,
    faults: 'people',
    found: 'a few polls of an orphan made it shun a foreign address for a minute when it was the root',
  },
  {
    seed: 2004182,
    faults: 'people',
    found: 'world: old software was started on a folder of a newer level, which a real server refuses',
  },
  { seed: 2007571, faults: 'people', found: 'a client confirmed the place after a gap only by chance' },
  {
    seed: 4007422,
    faults: 'all',
    found:
      'checker: entries that came after a snapshot were taken to be as old as those once dropped at their places',
  },
  {
    seed: 4007664,
    faults: 'all',
    found: 'checker: the same, with a snapshot of a log from which nothing was dropped',
  },
  {
    seed: 4009226,
    faults: 'all',
    found: 'checker: an acknowledgement that left in time was still on a slow line when the harm was over',
  },
  {
    seed: 4006538,
    faults: 'all',
    found: 'a server whose time jumped dropped a membership sweep, and the root waited 10 s for its answer',
  },
  {
    seed: 4008066,
    faults: 'all',
    found: 'checker: a client that has to begin a new session is one more publisher',
  },
  {
    seed: 4002183,
    faults: 'people',
    found: 'a client confirmed the place of a PRESENCE only after its next PING',
  },
  {
    seed: 4005125,
    faults: 'people',
    found:
      'a durable subscription counted from too late, since its server was declared gone before it came up',
  },
  {
    seed: 4002802,
    faults: 'people',
    found: 'checker: of two logins of a user in one turn it took the end of the one for that of the other',
  },
  {
    seed: 4001225,
    faults: 'people',
    found:
      'a server that was declared gone by mistake gave a user again what an older connection to it had confirmed',
  },
  {
    seed: 4009902,
    faults: 'people',
    found: 'a gap was the only word of a cut of the whole log, and clients did not take it for one',
  },
  { seed: 4100044, faults: 'people', found: 'the same, in another world of two founded trees' },
]

for (const { seed, faults, found } of keptSeeds) {
  test(`seed ${seed} (${faults}) once found: ${found}`, (t) => void keepsItsPromises(t, seed, faults))
}
