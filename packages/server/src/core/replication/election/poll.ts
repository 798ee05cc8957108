/**
 * One round of asking all known servers whether they would accept us. Requests run in parallel: sequential ones would
 * stretch a root failover to seconds, long enough for a second crash to lose messages.
 *
 * This file only records the answers; the election evaluates them.
 */
import type { Address, LinkId, Position, ServerMessageOf } from '@jwp/protocol'
import { endpointKey } from '../links/endpoint-key.js'

export type PollAnswer =
  /** The connection has not opened yet. */
  | { readonly is: 'dialling' }
  /** Connected, request sent, no answer yet. */
  | { readonly is: 'silent' }
  /** The connection was refused or broke: the process is dead or exiting. */
  | { readonly is: 'gone' }
  /** A network error: the server may or may not be alive. */
  | { readonly is: 'unreachable' }
  /** The server is attached to a root and would accept us. */
  | { readonly is: 'rooted' }
  | { readonly is: 'orphan'; readonly position: Position }
  | { readonly is: 'busy'; readonly info?: string | undefined }
  /** The server answered but cannot be our parent: for example, it is our descendant or rejected our secret. */
  | { readonly is: 'useless'; readonly why: string }

export interface Candidate {
  readonly key: string
  readonly address: Address
  readonly link: LinkId
  readonly dialledMs: number
  /** The candidate's host has accepted the connection, so its process exists. */
  isConnected: boolean
  /** When the request was sent. */
  askedMs: number | undefined
  answer: PollAnswer
}

/** What an orphan knew when it lost its parent. */
export interface ParentLoss {
  /** When the first poll may begin; the grace period starts here. */
  readonly sinceMs: number
  /** The lost parent was the root, and this server was one of its possible successors. */
  readonly wasHeir: boolean
  /** The lost parent was not the root: then nearer ancestors are preferred. */
  readonly prefersAncestors: boolean
  /** The `host:port` of the ancestors, and of the root's possible successors, when the parent was lost. */
  readonly pathKeys: readonly string[]
  readonly heirKeys: readonly string[]
}

export class Poll {
  readonly #byLink = new Map<LinkId, Candidate>()
  /** When the first `rooted` answer arrived. */
  firstRootedMs: number | undefined

  /** @param isFirst this search has neither decided to wait, nor is it confirming an earlier result */
  constructor(
    readonly startedMs: number,
    readonly isFirst: boolean,
  ) {}

  ask(address: Address, link: LinkId): void {
    this.#byLink.set(link, {
      key: endpointKey(address),
      address,
      link,
      dialledMs: this.startedMs,
      isConnected: false,
      askedMs: undefined,
      answer: { is: 'dialling' },
    })
  }

  /** Carries over a candidate that had not answered when the previous poll ended. */
  carryOn(candidate: Candidate): void {
    this.#byLink.set(candidate.link, candidate)
    if (candidate.answer.is === 'rooted') this.firstRootedMs ??= this.startedMs
  }

  at(link: LinkId): Candidate | undefined {
    return this.#byLink.get(link)
  }

  all(): Candidate[] {
    return [...this.#byLink.values()]
  }

  answered(link: LinkId, answer: PollAnswer, nowMs: number): void {
    const candidate = this.#byLink.get(link)
    if (candidate === undefined) return
    candidate.answer = answer
    if (answer.is === 'rooted') this.firstRootedMs ??= nowMs
  }

  rooted(): Candidate[] {
    return this.all().filter((candidate) => candidate.answer.is === 'rooted')
  }

  open(): Candidate[] {
    return this.all().filter(({ answer }) => answer.is === 'dialling' || answer.is === 'silent')
  }
}

/** A fingerprint of all answers, for comparing consecutive polls. */
export function fingerprintOf(candidates: readonly Candidate[]): string {
  return candidates
    .map(({ key, answer }) => `${key}=${answer.is === 'dialling' ? 'unreachable' : answer.is}`)
    .sort()
    .join(' ')
}

export function answerOf(message: ServerMessageOf<'REFUSE'>): PollAnswer {
  switch (message.why) {
    case 'rooted':
      return { is: 'rooted' }
    case 'orphan':
      return message.position === undefined
        ? { is: 'useless', why: 'orphan' }
        : { is: 'orphan', position: message.position }
    case 'busy':
      return { is: 'busy', info: message.info }
    case 'cycle':
    case 'senior':
    case 'full':
    case 'taken':
    case 'restored':
      return { is: 'useless', why: message.why }
  }
}
