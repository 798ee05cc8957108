/** A whole server without its sockets: hands each input to the piece that it concerns. Nothing is decided here. */
import type {
  AuditRow,
  EntryRun,
  Epoch,
  Lineage,
  LogIndex,
  Machine,
  Platform,
  PublisherId,
  ServerStatus,
} from '@jwp/protocol'
import { backupMessages, type BackupMessage } from './replication/backup/backup-messages.js'
import type { ServerEffect } from './effects.js'
import { figuresOf, type ServerFigures } from './figures.js'
import type { ServerInput, ServerInputOf } from './inputs.js'
import type { ServerOptions } from './options.js'
import type { DrainProgress } from './broker/placement/draining.js'
import { inspectionOf, statusOf, type Inspection } from './status.js'
import type { TurnNews } from './turn-news.js'
import type { Users } from './broker/accounts/users.js'
import { loadReportOf, type LoadReport } from './broker/monitoring/load-report.js'
import type { Command } from './broker/commands.js'
import { valid } from './broker/invalid-command.js'
import { createLayers, type Layers } from './layers.js'
import { JsonLines } from './protocols/json-lines/json-lines.js'

export class ServerCore implements Machine<ServerInput, ServerEffect> {
  readonly #pieces: Layers
  readonly #jsonLines: JsonLines
  /** When we had asked to be woken: were we asleep? */
  #promisedMs: number | undefined
  /** As of the end of the last turn; to look for it costs more than most inputs. */
  #deadlineMs: number | undefined
  #deadlineIsKnown = false

  constructor(options: ServerOptions, platform: Platform) {
    this.#pieces = createLayers(options, platform)
    this.#jsonLines = new JsonLines(this.#pieces.clients, this.#pieces.news, platform)
  }

  handle(input: ServerInput, nowMs: number): readonly ServerEffect[] {
    const { time, news, liveness, outbox } = this.#pieces
    time.nowMs = nowMs
    noteInput(news, input)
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

  /** The log may still grow to include this position. */
  isBehind({ epoch, index }: { readonly epoch: Epoch; readonly index: LogIndex }): boolean {
    const { log, role } = this.#pieces
    return !role.isRoot && index > 0 && log.lastOf(epoch, index) !== index
  }

  hasPublisher(publisher: PublisherId): boolean {
    return this.#pieces.messageNumbers.hasPublisher(publisher)
  }

  /** All that is in the log, as of now. */
  backup(): Iterable<BackupMessage> {
    return backupMessages(this.#pieces)
  }

  inspect(): Inspection {
    return inspectionOf(this.#pieces, this.#pieces.turn.timed)
  }

  #dispatch(input: ServerInput): void {
    const pieces = this.#pieces
    switch (input.type) {
      case 'start':
        return pieces.start.begin()
      case 'tick':
        return pieces.turn.tick()
      case 'turn-ended':
        return pieces.turn.end()
      case 'link-accepted':
        return pieces.links.accepted(input.link, input.remoteHost)
      case 'link-connected':
        return pieces.search.connected(input.link)
      case 'link-opened':
        return pieces.linkRouter.opened(input.link, input.roundTripMs)
      case 'link-failed':
        return pieces.linkRouter.failed(input.link, input.why, input.info)
      case 'link-closed':
        return pieces.linkRouter.closed(input.link, input.info)
      case 'link-message':
        return pieces.linkRouter.message(input.link, input.message)
      case 'link-progress':
        return pieces.linkRouter.progressed(input.link)
      case 'link-blocked':
        return pieces.linkRouter.blocked(input.link, true)
      case 'link-drained':
        return pieces.linkRouter.blocked(input.link, false)
      case 'calendar':
        // The machine may have slept: what others have granted or answered is older than our watch shows.
        for (const piece of [pieces.sequencer, pieces.balance, pieces.capacity, pieces.draining])
          piece.calendarMoved()
        return pieces.calendar.shows(input.unixMs)
      case 'clock-granted':
        return pieces.sequencer.granted(input)
      case 'clock-refused':
        return pieces.sequencer.refused(input)
      case 'clock-elsewhere':
        return pieces.sequencer.elsewhere(input)
      case 'client-opened':
        if (pieces.role.isLeaving) return pieces.outbox.push({ type: 'close-client', client: input.client })
        return this.#jsonLines.opened(input)
      case 'client-line':
        return this.#jsonLines.line(input)
      case 'client-command':
        return pieces.clients.receive(input.client, input.command, valid<Command>)
      case 'client-activities':
        return this.#jsonLines.activities(input)
      case 'client-garbled':
        return pieces.clients.reject(input.client, input.info)
      case 'client-closed':
        return pieces.clients.closed(input.client, input.isReset)
      case 'client-ended':
        return pieces.clients.ended(input.client)
      case 'record-publisher':
        return pieces.messageNumbers.recordPublisher(input.publisher)
      case 'client-blocked':
        return pieces.streams.blocked(input.client)
      case 'client-drained':
        pieces.streams.drained(input.client)
        pieces.clients.drained(input.client)
        return pieces.serverList.drained(input.client)
      case 'secret-hashed':
      case 'secret-checked':
      case 'accounts-answered':
      case 'job-failed':
        return pieces.jobs.finished(input)
      case 'start-failed':
        return pieces.provisioning.failed(input)
      case 'stored':
        return pieces.persistence.stored(input.number)
      case 'store-failed':
        return pieces.persistence.failed(input.info)
      case 'change-access':
        return pieces.accessChanges.make(input.request, input.change)
      case 'drain':
        return pieces.draining.set(input.request, input.isOn)
      case 'trace':
        return pieces.tracing.begin(input.trace, input.wish)
      case 'end-trace':
        return pieces.tracing.end(input.trace)
      case 'raise-level':
        return pieces.levelChanges.make(input.request, { level: input.level, by: input.by })
      case 'change-account':
        return pieces.accountChanges.make(input.request, input.change)
      case 'limits':
        return pieces.limitsInForce.change(input.limits)
      case 'leave':
        return pieces.leaving.begin()
    }
  }
}

/** What an input brings at least. The pieces that it concerns may find that it is more. */
function noteInput(news: TurnNews, input: ServerInput): void {
  switch (input.type) {
    case 'tick':
    case 'turn-ended':
    case 'link-progress':
    case 'stored':
      return
    case 'link-message':
      return noteMessage(news, input.message)
    case 'client-activities':
    case 'clock-granted':
      return news.noteTraffic()
    default:
      return news.note()
  }
}

function noteMessage(news: TurnNews, message: ServerInputOf<'link-message'>['message']): void {
  switch (message.type) {
    case 'HEARTBEAT':
    case 'ACK':
      return
    case 'LOG':
    case 'UP':
      return message.runs.every(isActivity) ? news.noteTraffic() : news.note()
    case 'HELD':
    case 'EVERYWHERE':
      return news.noteTraffic()
    default:
      return news.note()
  }
}

const isActivity = (run: EntryRun): boolean => run.kind === 'activity'
