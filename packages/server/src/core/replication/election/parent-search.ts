/**
 * An orphan's search for a parent.
 *
 * It polls its former ancestors, the root's heirs, its configured servers and its other contacts, but no descendant,
 * and attaches to one that has a root (`parent-choice.ts`). Otherwise it defers to an orphan with a better position, or
 * becomes root once it can account for all servers or the grace period ends; that takes two consecutive polls with the
 * same result. Meanwhile it queues messages and applies nothing.
 *
 * Who may become root is decided by `strict/takeover.ts`, or in the available mode by `available-election.ts`.
 */
import type { Address, ForeignMessage, LinkId, ServerMessage, ServerMessageOf } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import { endpointKey } from '../links/endpoint-key.js'
import { restoredRefusal } from '../links/foreign-servers.js'
import type { HowLost, LinkOwner } from '../links/link-owner.js'
import type { LinkTable, PeerLink } from '../links/link-table.js'
import type { RetryBudget } from '../links/retry-budget.js'
import type { Timers } from '../links/timers.js'
import type { Log } from '../log/log.js'
import type { Forks } from '../pipeline/forks.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { RoleKeeper } from '../tree/role.js'
import { isNotReady, type ConfiguredParent } from './configured-parent.js'
import { judgePoll } from './available-election.js'
import type { Founding } from './founding.js'
import { JoinAttempts, type JoinAttemptsNeeds } from './join-attempts.js'
import type { ParentChoice } from './parent-choice.js'
import type { Peers } from './peers.js'
import type { PollWindows } from './poll-windows.js'
import { answerOf, type ParentLoss, type Poll, type PollAnswer } from './poll.js'
import { Polling, type PollingNeeds } from './polling.js'
import type { OwnPosition } from './position.js'
import type { SearchBackoff } from './search-backoff.js'
import { denialCode, type StopCode } from './stop-code.js'
import type { StrictElection } from './strict-election.js'

interface Search extends ParentLoss {
  readonly polling: Polling
  readonly attempts: JoinAttempts
  /** A parent that sent LEAVE; treated as dead. */
  left: Address | undefined
  /** An earlier poll of this search ended with the decision to wait instead of becoming root. */
  hasWaited: boolean
  nextPollMs: number
  /**
   * A summary of the last poll's answers, if they allowed this server to become root. The next poll must confirm that
   * result.
   */
  fingerprint: string | undefined
}

export type ParentSearchNeeds = OwnNeeds & PollingNeeds & JoinAttemptsNeeds

interface OwnNeeds extends Pick<Shared, 'options' | 'self' | 'time'> {
  readonly links: Pick<LinkTable, 'close' | 'dial'>
  readonly timers: Pick<Timers, 'graceMs' | 'retryMs'>
  readonly retry: Pick<RetryBudget, 'reset' | 'timedOut'>
  readonly deadpool: Pick<Deadpool, 'heirs' | 'path' | 'refused'>
  readonly position: Pick<OwnPosition, 'lostParentAs' | 'now'>
  readonly configuredParent: ConfiguredParent
  readonly peers: Pick<Peers, 'judge'>
  readonly windows: Pick<PollWindows, 'endsMs' | 'isOver'>
  readonly parentChoice: Pick<ParentChoice, 'choose' | 'waitsUntilMs'>
  readonly backoff: Pick<SearchBackoff, 'untilMs'>
  readonly founding: Pick<Founding, 'found' | 'resume'>
  readonly forks: Pick<Forks, 'isQuarantined'>
  readonly log: Pick<Log, 'last'>
  readonly role: Pick<RoleKeeper, 'allows' | 'search'>
  readonly strict?: StrictElection | undefined
  readonly attachment: { accepted(link: LinkId, answer: ServerMessageOf<'AUTHENTICATION_SUCCESS'>): void }
}

export class ParentSearch implements LinkOwner {
  #search: Search | undefined

  constructor(private readonly needs: ParentSearchNeeds) {}

  /** Called when the parent is lost, or at startup with a configured parent. */
  begin(why: { readonly left: Address | undefined; readonly first?: Address | undefined }): void {
    const { deadpool, role, position, self, time, options, configuredParent, links, retry, backoff } =
      this.needs
    retry.reset(why.first)
    const rank = deadpool.heirs.findIndex((heir) => heir.id === self.id)
    position.lostParentAs(rank)
    role.search()
    const startMs = Math.max(
      time.nowMs + (configuredParent.hasJoined ? options.timing.timeBeforeReconnectMs : 0),
      backoff.untilMs,
    )
    const polling = new Polling(this.needs)
    const attempts = new JoinAttempts(this.needs, polling)
    this.#search = {
      sinceMs: startMs,
      wasHeir: rank !== -1 && deadpool.path.length === 1,
      prefersAncestors: deadpool.path.length > 1,
      pathKeys: deadpool.path.map((ancestor) => endpointKey(ancestor.address)),
      heirKeys: deadpool.heirs.filter((heir) => heir.id !== self.id).map((heir) => endpointKey(heir.address)),
      left: why.left,
      hasWaited: false,
      polling,
      attempts,
      nextPollMs: startMs,
      fingerprint: undefined,
    }
    if (why.first !== undefined) attempts.begin(links.dial(why.first, 'inquiry'), why.first)
    this.tick()
  }

  /** Closes the search's links, except the one to the new parent. */
  end(keep: LinkId | undefined): void {
    const search = this.#search
    this.#search = undefined
    this.needs.configuredParent.joined()
    search?.polling.close(keep)
    const attempt = search?.attempts.current
    if (attempt !== undefined && attempt.link !== keep) this.needs.links.close(attempt.link)
  }

  /** A dialled server has accepted the connection; the handshake is still pending. */
  connected(link: LinkId): void {
    this.needs.configuredParent.connected(this.#addressAt(link))
    const candidate = this.#search?.polling.at(link)
    if (candidate !== undefined) candidate.isConnected = true
  }

  opened(link: LinkId): void {
    const search = this.#search
    if (search === undefined) return
    this.connected(link)
    this.needs.strict?.availability.serverReached()
    this.needs.configuredParent.spoke(this.#addressAt(link))
    if (search.attempts.current?.link === link) search.attempts.opened(search.attempts.current)
    else {
      const candidate = search.polling.at(link)
      if (candidate === undefined) return
      candidate.answer = { is: 'silent' }
      candidate.askedMs = this.needs.time.nowMs
      search.attempts.ask(candidate, { dry: true })
    }
  }

  message({ link }: PeerLink, message: ServerMessage): string | undefined {
    if (message.type === 'REFUSE') this.#refused(link, message)
    else if (message.type === 'AUTHENTICATION_FAIL') this.#denied(link, message.info)
    else if (message.type === 'AUTHENTICATION_SUCCESS' && this.#search?.attempts.current?.link === link)
      this.needs.attachment.accepted(link, message)
    // This includes a late AUTHENTICATION_SUCCESS for an abandoned attempt. The link is closed, so the peer drops us as
    // a child.
    else return `unexpected ${message.type}`
    return undefined
  }

  lost(link: LinkId, how: HowLost, why: string): void {
    const search = this.#search
    if (search === undefined) return
    const { configuredParent } = this.needs
    const candidate = search.polling.at(link)
    if (search.attempts.current?.link === link) this.#attemptFailed(search, why)
    else if (candidate !== undefined) {
      configuredParent.reportUnreachable(candidate.address, why)
      if (how === 'gone' && candidate.answer.is === 'dialling') configuredParent.gone(candidate.address)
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
    if (this.needs.configuredParent.stopIf(address, `cannot join ${key}: ${info}`, code)) return
    this.#useless(this.#search, link, info)
  }

  tick(): void {
    const search = this.#search
    if (search === undefined) return
    const { time, retry, links } = this.needs
    const attempt = search.attempts.current
    if (attempt !== undefined) {
      if (time.nowMs < attempt.deadlineMs) return
      retry.timedOut(attempt.address)
      links.close(attempt.link)
      this.#attemptFailed(search, 'no answer')
    } else if (search.polling.current !== undefined) this.#evaluate(search, search.polling.current)
    else if (time.nowMs >= search.nextPollMs) this.#startPoll(search)
  }

  nextDeadlineMs(): number | undefined {
    const search = this.#search
    if (search === undefined) return undefined
    if (search.attempts.current !== undefined) return search.attempts.current.deadlineMs
    const poll = search.polling.current
    if (poll === undefined) return search.nextPollMs
    const { parentChoice, windows } = this.needs
    return poll.rooted().length > 0 ? parentChoice.waitsUntilMs(search, poll) : windows.endsMs(search, poll)
  }

  #refused(link: LinkId, message: ServerMessageOf<'REFUSE'>): void {
    const search = this.#search
    if (search === undefined) return
    const { configuredParent } = this.needs
    const address = this.#addressAt(link)
    configuredParent.spoke(address)
    if (message.info !== undefined && address !== undefined)
      configuredParent.reportUnreachable(address, message.info)
    if (message.why === 'restored') return this.#cannotJoin(link, restoredRefusal, 'restored')
    if (message.why === 'taken' && configuredParent.stopIfNameStaysTaken(address, search.sinceMs)) return
    const attempt = search.attempts.current
    if (attempt?.link !== link) this.#note(search, link, answerOf(message))
    else if (!search.attempts.refused(attempt, message)) this.#attemptFailed(search, message.why)
  }

  /** Our secret was rejected. */
  #denied(link: LinkId, info: string): void {
    const address = this.#addressAt(link)
    if (this.#search === undefined || address === undefined) return
    const { deadpool, configuredParent, strict } = this.needs
    const code = denialCode(info)
    if (code === 'mode' && strict?.deniedForMode() === true) return this.#beginAgain()
    deadpool.refused(address)
    const why = `${endpointKey(address)} refused this server: ${info}`
    if (!configuredParent.stopIf(address, why, code)) this.#useless(this.#search, link, info)
  }

  /** The answers so far were to requests in another mode. */
  #beginAgain(): void {
    const { polling, attempts } = this.#search!
    polling.close()
    if (attempts.current !== undefined) this.needs.links.close(attempts.current.link)
    this.begin({ left: undefined })
  }

  #useless(search: Search, link: LinkId, why: string): void {
    if (search.attempts.current?.link === link) this.#attemptFailed(search, why)
    else this.#note(search, link, { is: 'useless', why })
    this.needs.links.close(link)
  }

  #attemptFailed(search: Search, why: string): void {
    search.attempts.failed(why)
    search.polling.close()
    this.#pollAgainSoon(search)
  }

  #pollAgainSoon(search: Search): void {
    search.fingerprint = undefined
    search.nextPollMs = this.needs.time.nowMs + this.needs.timers.retryMs()
  }

  #startPoll(search: Search): void {
    this.needs.configuredParent.beginPoll()
    const isFirst = !search.hasWaited && search.fingerprint === undefined
    this.#evaluate(search, search.polling.start(search.left, isFirst))
  }

  #addressAt(link: LinkId): Address | undefined {
    const attempt = this.#search?.attempts.current
    return attempt?.link === link ? attempt.address : this.#search?.polling.at(link)?.address
  }

  #note(search: Search, link: LinkId, answer: PollAnswer): void {
    const candidate = search.polling.at(link)
    if (candidate === undefined) return
    this.needs.configuredParent.answered(candidate.address, answer)
    const poll = search.polling.current
    if (poll === undefined) {
      candidate.answer = answer
      return
    }
    poll.answered(link, answer, this.needs.time.nowMs)
    if (search.attempts.current === undefined) this.#evaluate(search, poll)
  }

  /** Acts on the poll's current state: attach, keep waiting, or run the election. */
  #evaluate(search: Search, poll: Poll): void {
    const { parentChoice, windows, configuredParent } = this.needs
    const chosen = parentChoice.choose(search, poll)
    if (chosen !== undefined) search.attempts.begin(chosen.link, chosen.address)
    else if (poll.rooted().length === 0) {
      if (windows.isOver(search, poll)) this.#runElection(search, poll)
    } else if (isNotReady(configuredParent.in(poll)?.answer)) {
      search.polling.close()
      this.#pollAgainSoon(search)
    }
  }

  #runElection(search: Search, poll: Poll): void {
    const { time, timers, options, role, position, log, configuredParent, founding, strict } = this.needs
    const ofPeers = this.needs.peers.judge(poll.all(), position.now())
    // Resume polling the parent that announced its departure. With `--peers` it may return with the cluster's data, and
    // in strict mode it may be needed to fill the in-sync set.
    if (ofPeers !== undefined || strict !== undefined) search.left = undefined
    const verdict =
      strict?.takeover.judge(poll.all(), position.now(), ofPeers) ??
      ofPeers ??
      judgePoll({
        ...search,
        candidates: poll.all(),
        own: position.now(),
        ageMs: time.nowMs - search.sinceMs,
        graceMs: timers.graceMs(),
        freshAloneMs: log.last === 0 || this.needs.forks.isQuarantined ? options.timing.freshAloneMs : 0,
        isExpectedElsewhere: configuredParent.isStillExpected(),
      })
    search.polling.end(poll)
    if (strict?.blockedRoot.mayResume(poll.all()) === true) {
      this.end(undefined)
      return founding.resume()
    }
    // In strict mode, ask the clock for the next term, and keep searching until it is granted.
    if (strict !== undefined && verdict.is === 'take-over' && search.fingerprint !== undefined)
      strict.takeover.claim()
    else if (verdict.is === 'take-over' && role.allows('found')) {
      if (search.fingerprint === verdict.fingerprint) {
        this.end(undefined)
        founding.found({ isCertainlyAlone: verdict.allGone })
        return
      }
      search.fingerprint = verdict.fingerprint
      // A second poll must confirm that we may become root. Ask the former parent too, although it announced its
      // departure. If it was only drained, it is still running, and may have succeeded a root that has since gone.
      if (search.hasWaited) search.left = undefined
      this.#startPoll(search)
      return
    }
    search.hasWaited = true
    this.#pollAgainSoon(search)
  }
}
