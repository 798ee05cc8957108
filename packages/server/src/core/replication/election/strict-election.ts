/** What strict mode adds to an orphan's search. `strict/strict-mode.ts` implements it. */
import type { Position } from '@jwp/protocol'
import type { StrictJoin } from '@jwp/protocol/internal'
import type { Verdict } from './available-election.js'
import type { Candidate } from './poll.js'

export interface StrictElection {
  /** This server's cluster and term, for its requests. */
  readonly join: StrictJoin
  /** A server has refused this one because of its mode. @returns whether this one has switched to the available mode */
  deniedForMode(): boolean
  readonly takeover: {
    /** Replaces the available mode's election. */
    judge(candidates: readonly Candidate[], own: Position, ofPeers: Verdict | undefined): Verdict
    /** Asks the clock for the next term. Once that is granted, strict mode ends the search. */
    claim(): void
  }
  readonly blockedRoot: { mayResume(candidates: readonly Candidate[]): boolean }
  readonly availability: { serverReached(): void }
}
