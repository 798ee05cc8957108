/** A whole server without its sockets: hands each input to the piece that it concerns. Nothing is decided here. */
import type { AuditRow, Epoch, Lineage, LogIndex, Machine, Platform, ServerStatus } from '@jwp/protocol'
import { backupMessages, type BackupMessage } from './backup/backup-messages.js'
import type { ServerEffect } from './effects.js'
import { figuresOf, type ServerFigures } from './figures.js'
import type { ServerInput } from './inputs.js'
import type { ServerOptions } from './options.js'
import type { DrainProgress } from './placement/draining.js'
import { inspectionOf, statusOf, type Inspection } from './status.js'
import type { Users } from './users.js'
import { loadReportOf, type LoadReport } from './watch/load-report.js'
import { wire, type Wiring } from './wiring.js'

export class ServerCore implements Machine<ServerInput, ServerEffect> {
  readonly #pieces: Wiring
  /** When we had asked to be woken: were we asleep? */
  #promisedMs: number | undefined
  /** As of the end of the last turn; to look for it costs more than most inputs. */
  #deadlineMs: number | undefined
  #deadlineIsKnown = false

  constructor(options: ServerOptions, platform: Platform) {
    this.#pieces = wire(options, platform)
  }

  handle(input: ServerInput, nowMs: number): readonly ServerEffect[] {
    const { time, news, liveness, outbox } = this.#pieces
    time.nowMs = nowMs
    if (!mayBeNone(input)) news.note()
    liveness.wake(this.#promisedMs)
    this.#deadlineIsKnown = false
    this.#dispatch(input)
    if (input.type === 'turn-ended') this.#promisedMs = this.nextDeadlineMs()
    // A deadline that has passed already asks for a tick at once, and is met when it comes.
    if (this.#promisedMs !== undefined) this.#promisedMs = Math.max(this.#promisedMs, nowMs)
    return outbox.take()
  }

  nextDeadlineMs(): number | undefined {
    if (!this.#deadlineIsKnown) this.#deadlineMs = this.#pieces.turn.nextDeadlineMs()
    this.#deadlineIsKnown = true
    return this.#deadlineMs
  }

  status(): ServerStatus {
    return statusOf(this.#pieces)
  }

  figures(): ServerFigures {
    return figuresOf(this.#pieces)
  }

  get drainProgress(): DrainProgress {
    return this.#pieces.draining.progress
  }

  /** For `jwp users`. */
  get users(): Pick<Users, 'find' | 'here' | 'names'> {
    return this.#pieces.users
  }

  /** What operators have changed, as of what is applied. */
  auditTrail(): readonly AuditRow[] {
    const { auditTrail, commit } = this.#pieces
    return auditTrail.rowsAt(commit.applied)
  }

  /** @param after where in the log the last question ended */
  loadReport(after: LogIndex): LoadReport {
    return loadReportOf(this.#pieces, after)
  }

  /** What a reader has seen that was given this place: of the log as it is now. */
  lineageTo({ epoch, index }: { readonly epoch: Epoch; readonly index: LogIndex }): Lineage {
    const { log } = this.#pieces
    return log.lineageUpTo(log.lastOf(epoch, index) ?? 0)
  }

  /** All that is in the log, as of now. */
  backup(): Iterable<BackupMessage> {
    return backupMessages(this.#pieces)
  }

  inspect(): Inspection {
    return inspectionOf(this.#pieces)
  }

  #dispatch(input: ServerInput): void {
    const { turn, start, linkRouter, links, search, sequencer, calendar, clientRouter } = this.#pieces
    const { role, streams, serverList, provisioning, persistence, leaving, outbox } = this.#pieces
    const { balance, capacity, draining } = this.#pieces
    switch (input.type) {
      case 'start':
        return start.begin()
      case 'tick':
        return turn.tick()
      case 'turn-ended':
        return turn.end()
      case 'link-accepted':
        return links.accepted(input.link, input.remoteHost)
      case 'link-connected':
        return search.connected(input.link)
      case 'link-opened':
        return linkRouter.opened(input.link, input.roundTripMs)
      case 'link-failed':
        return linkRouter.failed(input.link, input.why, input.info)
      case 'link-closed':
        return linkRouter.closed(input.link, input.info)
      case 'link-message':
        return linkRouter.message(input.link, input.message)
      case 'link-progress':
        return linkRouter.progressed(input.link)
      case 'link-blocked':
        return linkRouter.blocked(input.link, true)
      case 'link-drained':
        return linkRouter.blocked(input.link, false)
      case 'calendar':
        // The machine may have slept: what others have granted or answered is older than our watch shows.
        for (const piece of [sequencer, balance, capacity, draining]) piece.calendarMoved()
        return calendar.shows(input.unixMs)
      case 'clock-granted':
        return sequencer.granted(input)
      case 'clock-refused':
        return sequencer.refused(input)
      case 'clock-elsewhere':
        return sequencer.elsewhere(input)
      case 'client-opened':
        if (role.isLeaving) return outbox.push({ type: 'close-client', client: input.client })
        return clientRouter.opened(input)
      case 'client-line':
        return clientRouter.line(input)
      case 'client-activities':
        return clientRouter.activities(input)
      case 'client-garbled':
        return clientRouter.garbled(input)
      case 'client-closed':
        return clientRouter.closed(input)
      case 'client-ended':
        return clientRouter.ended(input.client)
      case 'client-blocked':
        return streams.blocked(input.client)
      case 'client-drained':
        streams.drained(input.client)
        clientRouter.drained(input.client)
        return serverList.drained(input.client)
      case 'secret-hashed':
      case 'secret-checked':
      case 'accounts-answered':
      case 'job-failed':
        return clientRouter.jobFinished(input)
      case 'start-failed':
        return provisioning.failed(input)
      case 'stored':
        return persistence.stored(input.number)
      case 'store-failed':
        return persistence.failed(input.info)
      case 'change-access':
        return this.#pieces.accessChanges.make(input.request, input.change)
      case 'drain':
        return draining.set(input.request, input.isOn)
      case 'trace':
        return this.#pieces.tracing.begin(input.trace, input.wish)
      case 'end-trace':
        return this.#pieces.tracing.end(input.trace)
      case 'raise-level':
        return this.#pieces.levelChanges.make(input.request, { level: input.level, by: input.by })
      case 'change-account':
        return this.#pieces.accountChanges.make(input.request, input.change)
      case 'limits':
        return this.#pieces.limitsInForce.change(input.limits)
      case 'leave':
        return leaving.begin()
    }
  }
}

/** Whether this input is news, only the pieces can tell that it concerns. */
function mayBeNone(input: ServerInput): boolean {
  switch (input.type) {
    case 'tick':
    case 'turn-ended':
    case 'link-progress':
    case 'stored':
      return true
    case 'link-message':
      return input.message.type === 'HEARTBEAT' || input.message.type === 'ACK'
    default:
      return false
  }
}
