/**
 * An orphan's search for a parent.
 *
 * It polls all known servers and attaches to one that has a root. Otherwise it defers to an orphan with a better
 * position, or becomes root once it can account for all servers or the grace period ends; that takes two consecutive
 * polls with the same result. Meanwhile it queues messages and applies nothing.
 */
import {
  type Address,
  type ForeignMessage,
  type LinkId,
  type ServerMessage,
  type ServerMessageOf,
  sameEndpoint,
} from '@jwp/protocol'
import { earliest } from '../../base/earliest.js'
import { judgePoll } from './election.js'
import { endpointKey } from '../links/endpoint-key.js'
import type { Founding } from './founding.js'
import type { JoinRequestBuilder } from './join-request-builder.js'
import type { HowLost, LinkOwner } from '../links/link-owner.js'
import type { PeerLink } from '../links/link-table.js'
import { isNotReady, type NamedParent } from './named-parent.js'
import { Poll, type Candidate, type PollAnswer } from './poll.js'
import type { Peers } from './peers.js'
import type { PollWindows } from './poll-windows.js'
import type { OwnPosition } from './position.js'
import { restoredRefusal } from '../links/foreign-servers.js'
import { denialCode, type StopCode } from './stop-code.js'
import type { TreeParts } from '../parts.js'
import type { StrictMode } from '../strict/strict-mode.js'

interface Attempt {
  readonly link: LinkId
  readonly address: Address
  deadlineMs: number
  /** Redirects followed so far. */
  readonly hops: number
}

interface Search {
  /** When the first poll may begin; the grace period starts here. */
  readonly sinceMs: number
  /** The lost parent was the root, and this server was one of its possible successors. */
  readonly wasHeir: boolean
  /** The lost parent was not the root: then nearer ancestors are preferred. */
  readonly prefersAncestors: boolean
  /** The `host:port` of the ancestors, and of the root's possible successors, when the parent was lost. */
  readonly pathKeys: readonly string[]
  readonly heirKeys: readonly string[]
  /** A parent that sent LEAVE; treated as dead. */
  left: Address | undefined
  /** An earlier poll of this search ended with the decision to wait instead of becoming root. */
  hasWaited: boolean
  poll: Poll | undefined
  /** Requests from the last poll that have not timed out; their answers count in the next one. */
  unanswered: readonly Candidate[]
  attempt: Attempt | undefined
  /** When a full server first redirected us. */
  redirectedMs: number | undefined
  /**
   * For a whole grace period, full servers have redirected us only to unreachable ones. Our join requests now ask them
   * to exceed their limit of children.
   */
  insists: boolean
  nextPollMs: number
  /**
   * A summary of the last poll's answers, if they allowed this server to become root. The next poll must confirm that
   * result.
   */
  fingerprint: string | undefined
}

const maxRedirects = 16
/** An attachment that lasts this long resets the backoff. */
const longEnoughMs = 1_000
/** Maximum backoff between short-lived attachments; bounds the delay to healing. */
const longestPauseMs = 2_000

export interface ParentSearchNeeds extends TreeParts {
  readonly strict?: Pick<StrictMode, 'availability' | 'blockedRoot' | 'takeover'> | undefined
  readonly windows: PollWindows
  readonly position: Pick<OwnPosition, 'now' | 'lostParentAs'>
  readonly quarantine: { readonly isOn: boolean }
  readonly named: NamedParent
  readonly peers: Pick<Peers, 'judge'>
  readonly question: Pick<JoinRequestBuilder, 'to'>
  readonly founding: Pick<Founding, 'found' | 'resume'>
  /** Our join request was accepted. */
  readonly onAccepted: (link: LinkId, answer: ServerMessageOf<'AUTHENTICATION_SUCCESS'>) => void
}

export class ParentSearch implements LinkOwner {
  #search: Search | undefined
  /**
   * The earliest time for the next parent search. Set after this server found a cycle in the tree, or lost several
   * parents soon after attaching.
   */
  #backOffUntilMs = 0
  /** Consecutive short-lived attachments. */
  #shortAttachments = 0

  constructor(private readonly needs: ParentSearchNeeds) {}

  /** Called when the parent is lost, or at startup with a configured parent. */
  begin(why: { readonly left: Address | undefined; readonly first?: Address | undefined }): void {
    const { deadpool, role, position, self, time, options, named, links, retry } = this.needs
    retry.reset(why.first)
    const rank = deadpool.heirs.findIndex((heir) => heir.id === self.id)
    position.lostParentAs(rank)
    role.search()
    const startMs = Math.max(
      time.nowMs + (named.hasJoined ? options.timing.timeBeforeReconnectMs : 0),
      this.#backOffUntilMs,
    )
    this.#search = {
      sinceMs: startMs,
      wasHeir: rank !== -1 && deadpool.path.length === 1,
      prefersAncestors: deadpool.path.length > 1,
      pathKeys: deadpool.path.map((ancestor) => endpointKey(ancestor.address)),
      heirKeys: deadpool.heirs.filter((heir) => heir.id !== self.id).map((heir) => endpointKey(heir.address)),
      left: why.left,
      hasWaited: false,
      poll: undefined,
      unanswered: [],
      attempt: undefined,
      redirectedMs: undefined,
      insists: false,
      nextPollMs: startMs,
      fingerprint: undefined,
    }
    if (why.first !== undefined) this.#attempt(this.#search, links.dial(why.first, 'inquiry'), why.first, 0)
    this.tick()
  }

  /**
   * Called when this server finds itself among its own ancestors. Delays the next search by a few retry intervals, so
   * that the other servers in the cycle can reattach first.
   */
  backOff(): void {
    const { random, timers, time } = this.needs
    this.#backOffUntilMs = time.nowMs + random.between(1, 5) * timers.retryMs()
  }

  /**
   * Records how long the last attachment lasted. One short attachment is bad luck, but a series backs off: the server
   * could otherwise attach and detach thousands of times, loading all its neighbours.
   */
  stayed(stayedMs: number): void {
    if (stayedMs >= longEnoughMs) this.#shortAttachments = 0
    else if (++this.#shortAttachments > 1) {
      const { random, time, timers } = this.needs
      const pauseMs = Math.min(2 ** (this.#shortAttachments - 2) * timers.retryMs(), longestPauseMs)
      const untilMs = time.nowMs + pauseMs * random.between(0.75, 1.25)
      this.#backOffUntilMs = Math.max(this.#backOffUntilMs, untilMs)
    }
  }

  /** Closes the search's links, except the one to the new parent. */
  end(keep: LinkId | undefined): void {
    const search = this.#search
    this.#search = undefined
    this.needs.named.joined()
    if (search === undefined) return
    this.#closePoll(search, keep)
    if (search.attempt !== undefined && search.attempt.link !== keep)
      this.needs.links.close(search.attempt.link)
  }

  /** A dialled server has accepted the connection; the handshake is still pending. */
  connected(link: LinkId): void {
    this.needs.named.connected(this.#addressAt(link))
    const candidate = this.#candidateAt(link)
    if (candidate !== undefined) candidate.isConnected = true
  }

  opened(link: LinkId): void {
    const search = this.#search
    if (search === undefined) return
    this.connected(link)
    this.needs.strict?.availability.serverReached()
    this.needs.named.spoke(this.#addressAt(link))
    if (search.attempt?.link === link) this.#sendJoin(search.attempt)
    else {
      const candidate = this.#candidateAt(link)
      if (candidate === undefined) return
      candidate.answer = { is: 'silent' }
      candidate.askedMs = this.needs.time.nowMs
      this.#ask(link, candidate.address, { dry: true })
    }
  }

  message({ link }: PeerLink, message: ServerMessage): string | undefined {
    if (message.type === 'REFUSE') this.#refused(link, message)
    else if (message.type === 'AUTHENTICATION_FAIL') this.#denied(link, message.info)
    else if (message.type === 'AUTHENTICATION_SUCCESS' && this.#search?.attempt?.link === link)
      this.needs.onAccepted(link, message)
    // This includes a late AUTHENTICATION_SUCCESS for an abandoned attempt. The link is closed, so the peer drops us as
    // a child.
    else return `unexpected ${message.type}`
    return undefined
  }

  lost(link: LinkId, how: HowLost, why: string): void {
    const search = this.#search
    if (search === undefined) return
    const { named } = this.needs
    const candidate = this.#candidateAt(link)
    if (search.attempt?.link === link) this.#attemptFailed(search, why)
    else if (candidate !== undefined) {
      named.reportUnreachable(candidate.address, why)
      if (how === 'gone' && candidate.answer.is === 'dialling') named.gone(candidate.address)
      this.#note(search, link, { is: how })
    }
  }

  /** No common protocol version: a permanent failure. */
  foreign({ link }: PeerLink, _message: ForeignMessage, info: string): void {
    this.#cannotJoin(link, info, 'version')
  }

  #cannotJoin(link: LinkId, info: string, code: StopCode): void {
    const address = this.#addressAt(link)
    if (this.#search === undefined || address === undefined) return
    const key = endpointKey(address)
    if (this.needs.named.stopIf(address, `cannot join ${key}: ${info}`, code)) return
    this.#useless(this.#search, link, info)
  }

  tick(): void {
    const search = this.#search
    if (search === undefined) return
    const { time, retry, links } = this.needs
    if (search.attempt !== undefined) {
      if (time.nowMs < search.attempt.deadlineMs) return
      retry.timedOut(search.attempt.address)
      links.close(search.attempt.link)
      this.#attemptFailed(search, 'no answer')
    } else if (search.poll !== undefined) this.#evaluate(search, search.poll)
    else if (time.nowMs >= search.nextPollMs) this.#startPoll(search)
  }

  nextDeadlineMs(): number | undefined {
    const search = this.#search
    if (search === undefined) return undefined
    if (search.attempt !== undefined) return search.attempt.deadlineMs
    const poll = search.poll
    if (poll === undefined) return search.nextPollMs
    const { named, windows } = this.needs
    const preferred = named.in(poll)
    const isRooted = poll.rooted().length > 0
    // No other parent is chosen until the wait for the configured parent ends.
    if (isRooted && (preferred?.answer.is === 'dialling' || preferred?.answer.is === 'silent'))
      return named.waitsUntilMs(search.sinceMs, windows.candidateEndsMs(poll, preferred))
    const endsMs = earliest(
      isRooted ? windows.leastEndsMs(poll) : windows.endsMs(poll),
      // The wait for a nearer ancestor matters only while some server would accept us. Otherwise its deadline may lie
      // in the past and cause a busy loop.
      isRooted ? this.#nearestAncestor(search, poll).untilMs : undefined,
    )
    return earliest(endsMs, this.#earlyEndMs(search, poll))
  }

  #refused(link: LinkId, message: ServerMessageOf<'REFUSE'>): void {
    const search = this.#search
    if (search === undefined) return
    const { named, outbox } = this.needs
    named.spoke(this.#addressAt(link))
    const incompatibility = this.#whyNotBelow(link, message)
    if (incompatibility !== undefined) return this.#cannotJoin(link, incompatibility, 'level')
    if (message.why === 'restored') return this.#cannotJoin(link, restoredRefusal, 'restored')
    if (message.why === 'taken' && !named.hasJoined && this.#isNameConflictPermanent(search, link)) {
      outbox.push({ type: 'stop', exitCode: 4, info: this.#nameIsInUse(), code: 'name-taken' })
    } else if (search.attempt?.link === link) this.#attemptRefused(search, search.attempt, message)
    else this.#note(search, link, answerOf(message))
  }

  /**
   * Why incompatible feature levels keep us from joining a server that has offered to accept us. We check this
   * ourselves too, since that server may predate feature levels.
   */
  #whyNotBelow(link: LinkId, { why, levels }: ServerMessageOf<'REFUSE'>): string | undefined {
    const name = this.#addressAt(link)?.name
    return why === 'rooted' && name !== undefined
      ? this.needs.supportedLevels.whyNotWith(name, levels)
      : undefined
  }

  /** The name may be held by this server's previous run on another port, whose failure has not yet propagated. */
  #isNameConflictPermanent(search: Search, link: LinkId): boolean {
    const { time, options, named } = this.needs
    const { silenceLimitMs, attachTimeoutMs } = options.timing
    if (time.nowMs - search.sinceMs >= silenceLimitMs + attachTimeoutMs) return true
    const address = this.#addressAt(link)
    if (address !== undefined) named.reportUnreachable(address, this.#nameIsInUse())
    return false
  }

  #nameIsInUse(): string {
    return `the name ${this.needs.self.address.name} is in use in that cluster`
  }

  /** Our secret was rejected. */
  #denied(link: LinkId, info: string): void {
    const address = this.#addressAt(link)
    if (this.#search === undefined || address === undefined) return
    const { deadpool, named } = this.needs
    deadpool.refused(address)
    if (named.stopIf(address, `${endpointKey(address)} refused this server: ${info}`, denialCode(info)))
      return
    this.#useless(this.#search, link, info)
  }

  #useless(search: Search, link: LinkId, why: string): void {
    if (search.attempt?.link === link) this.#attemptFailed(search, why)
    else this.#note(search, link, { is: 'useless', why })
    this.needs.links.close(link)
  }

  #startPoll(search: Search): void {
    const { deadpool, links, time, named } = this.needs
    named.beginPoll()
    const poll = new Poll(time.nowMs)
    const unanswered = new Set(search.unanswered)
    search.unanswered = []
    search.poll = poll
    for (const address of deadpool.candidates()) {
      if (search.left !== undefined && sameEndpoint(address, search.left)) continue
      const asked = [...unanswered].find((candidate) => candidate.address === address)
      if (asked === undefined) poll.ask(address, links.dial(address, 'inquiry'))
      else poll.carryOn(asked)
      if (asked !== undefined) unanswered.delete(asked)
    }
    for (const { link } of unanswered) links.close(link)
    this.#evaluate(search, poll)
  }

  #candidateAt(link: LinkId): Candidate | undefined {
    const search = this.#search
    return search?.poll?.at(link) ?? search?.unanswered.find((candidate) => candidate.link === link)
  }

  #addressAt(link: LinkId): Address | undefined {
    const attempt = this.#search?.attempt
    return attempt?.link === link ? attempt.address : this.#candidateAt(link)?.address
  }

  #note(search: Search, link: LinkId, answer: PollAnswer): void {
    const candidate = this.#candidateAt(link)
    if (candidate === undefined) return
    this.needs.named.answered(candidate.address, answer)
    const poll = search.poll
    if (poll === undefined) {
      candidate.answer = answer
      return
    }
    poll.answered(link, answer, this.needs.time.nowMs)
    if (search.attempt === undefined) this.#evaluate(search, poll)
  }

  /** Acts on the poll's current state: attach, keep waiting, or run the election. */
  #evaluate(search: Search, poll: Poll): void {
    const chosen = this.#chooseParent(search, poll)
    if (chosen !== undefined) this.#attempt(search, chosen.link, chosen.address, 0)
    else if (poll.rooted().length === 0) {
      if (this.#isOver(search, poll)) this.#runElection(search, poll)
    } else if (isNotReady(this.needs.named.in(poll)?.answer)) {
      this.#closePoll(search, undefined)
      search.fingerprint = undefined
      search.nextPollMs = this.needs.time.nowMs + this.needs.timers.retryMs()
    }
  }

  #chooseParent(search: Search, poll: Poll): Candidate | undefined {
    const { named, windows } = this.needs
    const rooted = poll.rooted()
    const preferred = named.in(poll)
    if (preferred?.answer.is === 'rooted') return preferred
    if (preferred !== undefined && rooted.length > 0) {
      const windowEndsMs = windows.candidateEndsMs(poll, preferred)
      if (named.mayAcceptUs(preferred, search.sinceMs, windowEndsMs)) return undefined
    }
    // If the lost parent was the root, join the first server that would accept us. Waiting for a better one would
    // prolong the period in which a second crash can make logs diverge.
    if (rooted.length === 0 || !search.prefersAncestors) return rooted[0]
    const { ancestor, untilMs } = this.#nearestAncestor(search, poll)
    return untilMs === undefined ? (ancestor ?? rooted[0]) : undefined
  }

  /**
   * Returns the nearest former ancestor that would accept us. If a nearer one may still answer, returns the time until
   * which to wait instead.
   */
  #nearestAncestor({ pathKeys }: Search, poll: Poll): { ancestor?: Candidate; untilMs?: number } {
    const { time, timers, windows } = this.needs
    const pollEndsMs = windows.leastEndsMs(poll)
    // On a slow link the wait for ancestors may outlast the poll; the poll's end then takes precedence.
    const briefEndsMs = Math.min(pollEndsMs, poll.firstRootedMs! + timers.nearerAncestorMs())
    for (const [k, key] of pathKeys.entries()) {
      const ancestor = poll.all().find((candidate) => candidate.key === key)
      if (ancestor?.answer.is === 'rooted') return { ancestor }
      if (ancestor?.answer.is !== 'dialling' && ancestor?.answer.is !== 'silent') continue
      // Wait longer for an ancestor that has accepted the connection, since it is probably just busy. That does not
      // apply to the parent that we have just lost.
      const untilMs = k > 0 && ancestor.isConnected ? pollEndsMs : briefEndsMs
      if (time.nowMs < untilMs) return { untilMs }
    }
    return {}
  }

  #isOver(search: Search, poll: Poll): boolean {
    const { time, windows } = this.needs
    return windows.isOver(poll) || time.nowMs >= (this.#earlyEndMs(search, poll) ?? Infinity)
  }

  /**
   * When a possible successor of the lost root may end its poll early. Undefined while an ancestor, another possible
   * successor, or a server that has accepted the connection has yet to answer.
   *
   * In strict mode a takeover is safe at any time, so only the first poll waits for the lost root. That wait does not
   * scale with latency, which a server that has just rejoined overestimates.
   */
  #earlyEndMs(
    { wasHeir, pathKeys, heirKeys, hasWaited, fingerprint }: Search,
    poll: Poll,
  ): number | undefined {
    const { options, strict, windows } = this.needs
    if (!wasHeir) return undefined
    const awaited = poll
      .open()
      .filter(
        ({ key, answer }) => answer.is !== 'dialling' || pathKeys.includes(key) || heirKeys.includes(key),
      )
    if (awaited.some(({ key }) => strict === undefined || key !== pathKeys.at(-1))) return undefined
    const waitsForRoot = awaited.length > 0 && !hasWaited && fingerprint === undefined
    return Math.max(
      windows.leastWaitEndsMs(poll),
      poll.startedMs + (waitsForRoot ? options.timing.attachTimeoutMs : 0),
    )
  }

  #runElection(search: Search, poll: Poll): void {
    const { time, timers, options, role, position, log, named, founding, strict } = this.needs
    const ofPeers = this.needs.peers.judge(poll.all(), position.now())
    // Resume polling the parent that announced its departure. With `--peers` it may return with the cluster's data, and
    // in strict mode it may be needed to fill the in-sync set.
    if (ofPeers !== undefined || strict !== undefined) search.left = undefined
    const verdict =
      strict?.takeover.judge(poll.all(), position.now(), ofPeers) ??
      ofPeers ??
      judgePoll({
        candidates: poll.all(),
        own: position.now(),
        wasHeir: search.wasHeir,
        pathKeys: search.pathKeys,
        heirKeys: search.heirKeys,
        ageMs: time.nowMs - search.sinceMs,
        graceMs: timers.graceMs(),
        freshAloneMs: log.last === 0 || this.needs.quarantine.isOn ? options.timing.freshAloneMs : 0,
        isExpectedElsewhere: named.isStillExpected(),
      })
    this.#leavePoll(search, poll)
    if (strict?.blockedRoot.mayResume(poll.all()) === true) {
      this.end(undefined)
      return founding.resume()
    }
    // In strict mode, ask the clock for the next term, and keep searching until it is granted.
    if (strict !== undefined && verdict.is === 'take-over' && search.fingerprint !== undefined)
      strict.takeover.claim()
    else if (verdict.is === 'take-over' && role.allows('found')) {
      if (search.fingerprint === verdict.picture) {
        this.end(undefined)
        founding.found({ isCertainlyAlone: verdict.allGone })
        return
      }
      search.fingerprint = verdict.picture
      // A second poll must confirm that we may become root. Ask the former parent too, although it announced its
      // departure. If it was only drained, it is still running, and may have succeeded a root that has since gone.
      if (search.hasWaited) search.left = undefined
      this.#startPoll(search)
      return
    }
    search.hasWaited = true
    search.fingerprint = undefined
    search.nextPollMs = time.nowMs + timers.retryMs()
  }

  #attempt(search: Search, link: LinkId, address: Address, hops: number): void {
    const { time, retry, links } = this.needs
    search.attempt = { link, address, deadlineMs: time.nowMs + retry.longestOpeningMs(address), hops }
    if (links.get(link)?.open === true) this.#sendJoin(search.attempt)
  }

  /** Sends the join request on an open link. */
  #sendJoin(attempt: Attempt): void {
    const { time, retry, links } = this.needs
    const peer = links.get(attempt.link)
    if (peer === undefined) return
    // The peer must ask the root, which may be far away. Our poll took the same route, so allow at least 1.5 times its
    // duration.
    const polledMs = time.nowMs - (this.#candidateAt(attempt.link)?.askedMs ?? time.nowMs)
    attempt.deadlineMs = time.nowMs + Math.max(retry.longestAnswerMs(peer), Math.ceil(1.5 * polledMs))
    this.#ask(attempt.link, attempt.address, { dry: false })
  }

  #attemptRefused(search: Search, attempt: Attempt, message: ServerMessageOf<'REFUSE'>): void {
    const { links, outbox } = this.needs
    links.close(attempt.link)
    if (message.why === 'full' && message.redirect !== undefined && attempt.hops < maxRedirects) {
      search.redirectedMs ??= this.needs.time.nowMs
      this.#closePoll(search, undefined)
      this.#attempt(search, links.dial(message.redirect, 'inquiry'), message.redirect, attempt.hops + 1)
      return
    }
    outbox.report({ event: 'refused', by: endpointKey(attempt.address), why: message.why })
    this.#attemptFailed(search, message.why)
  }

  #attemptFailed(search: Search, why: string): void {
    const { named, time, timers } = this.needs
    named.reportUnreachable(search.attempt!.address, why)
    if (search.attempt!.hops > 0 && time.nowMs >= search.redirectedMs! + timers.graceMs())
      search.insists = true
    search.attempt = undefined
    search.fingerprint = undefined
    this.#closePoll(search, undefined)
    search.nextPollMs = time.nowMs + timers.retryMs()
  }

  #closePoll(search: Search, keep: LinkId | undefined): void {
    const all = [...(search.poll?.all() ?? []), ...search.unanswered]
    for (const { link } of all) if (link !== keep) this.needs.links.close(link)
    search.poll = undefined
    search.unanswered = []
  }

  /** Ends a poll. Unanswered requests stay open until their own timeouts, since the server may just be distant. */
  #leavePoll(search: Search, poll: Poll): void {
    const { links, retry, time, windows } = this.needs
    const open = new Set(poll.open())
    for (const candidate of poll.all()) {
      const untilMs = open.has(candidate) ? windows.givenUpAtMs(candidate) : undefined
      if (untilMs !== undefined) {
        if (time.nowMs < untilMs) continue
        retry.timedOut(candidate.address)
      }
      open.delete(candidate)
      links.close(candidate.link)
    }
    search.poll = undefined
    search.unanswered = [...open]
  }

  #ask(link: LinkId, address: Address, { dry }: { readonly dry: boolean }): void {
    const request = this.needs.question.to(address, { dry, root: false })
    this.needs.links.send(link, this.#search?.insists === true ? { ...request, insists: true } : request)
  }
}

function answerOf(message: ServerMessageOf<'REFUSE'>): PollAnswer {
  switch (message.why) {
    case 'rooted':
      return { is: 'rooted' }
    case 'orphan':
      return message.position === undefined
        ? { is: 'useless', why: 'orphan' }
        : { is: 'orphan', position: message.position }
    case 'busy':
      return { is: 'busy' }
    case 'cycle':
    case 'senior':
    case 'full':
    case 'taken':
    case 'restored':
      return { is: 'useless', why: message.why }
  }
}
