/** A server without I/O. It only dispatches each input to its component. */
import {
  epochNumber,
  isRestoredTerm,
  type AuditRow,
  type EntryRun,
  type Epoch,
  type GroupReport,
  type Lineage,
  type LogIndex,
  type Machine,
  type Platform,
  type PublisherId,
  type ServerStatus,
} from '@jwp/protocol'
import { backupMessages, type Backup } from './replication/backup/backup-messages.js'
import { LogUnreadable } from './replication/log/log-store.js'
import type { ServerEffect } from './effects.js'
import { figuresOf, type ServerFigures } from './figures.js'
import type { ServerInput, ServerInputOf } from './inputs.js'
import type { ServerOptions } from './options.js'
import type { DrainProgress } from './broker/placement/draining.js'
import { inspectionOf, statusOf, type Inspection } from './status.js'
import type { TurnChanges } from './base/turn-changes.js'
import type { AccountAdditions } from './broker/operators/account-additions.js'
import type { Users } from './broker/operators/users.js'
import { finish } from './base/turn-budget.js'
import type { LoadReport } from './broker/monitoring/load-report.js'
import type { Queries } from './broker/monitoring/queries.js'
import type { Command } from './broker/common/commands.js'
import { contentsOf } from './broker/history/storage/chunk-export.js'
import type { HistoryContents } from './broker/history/values/chunk-store.js'
import { valid } from './broker/common/invalid-command.js'
import type { SessionReports, SessionSelection } from './broker/mqtt-sessions/session-reports.js'
import { shedBuffers } from './broker/sessions/socket-buffers.js'
import { usageReports, type UsageReport } from './broker/operators/usage-reports.js'
import { createLayers, type Layers } from './layers.js'
import { start } from './start.js'
import { JsonLines } from './protocols/json-lines/json-lines.js'

const notStrict = 'this server is in the available mode, so it elects a root by itself'

export class ServerCore implements Machine<ServerInput, ServerEffect> {
  readonly #components: Layers
  readonly #jsonLines: JsonLines
  /** The requested wake-up time, used to detect stalls. */
  #wakeUpMs: number | undefined
  /** Caches the next deadline, since computing it costs more than handling most inputs. */
  #deadlineMs: number | undefined
  #deadlineIsKnown = false

  constructor(options: ServerOptions, platform: Platform) {
    this.#components = createLayers(options, platform)
    this.#jsonLines = new JsonLines(this.#components)
  }

  handle(input: ServerInput, nowMs: number): readonly ServerEffect[] {
    const { time, turnChanges, liveness, outbox } = this.#components
    time.nowMs = nowMs
    noteInput(turnChanges, input)
    liveness.wake(this.#wakeUpMs)
    this.#deadlineIsKnown = false
    try {
      this.#dispatch(input)
    } catch (error) {
      if (!(error instanceof LogUnreadable)) throw error
      this.#components.persistence.failed(error.message)
      // Stop at once instead of gracefully. The failed step may have marked entries as sent without sending them, so
      // continuing could skip messages.
      this.#components.leaving.stopNow({ exitCode: 1, info: `stopped: ${error.message}` })
    }
    if (input.type === 'turn-ended') this.#wakeUpMs = this.nextDeadlineMs()
    // Stalls are detected by how late a wake-up is. Clamp a deadline that is already in the past, so that it does not
    // look like one.
    if (this.#wakeUpMs !== undefined) this.#wakeUpMs = Math.max(this.#wakeUpMs, nowMs)
    return outbox.take()
  }

  nextDeadlineMs(): number | undefined {
    if (!this.#deadlineIsKnown) this.#deadlineMs = this.#components.turn.nextDeadlineMs()
    this.#deadlineIsKnown = true
    return this.#deadlineMs
  }

  status(): ServerStatus {
    return statusOf(this.#components)
  }

  figures(): ServerFigures {
    return figuresOf(this.#components)
  }

  get drainProgress(): DrainProgress {
    return this.#components.draining.progress
  }

  /** For `jwp drain`. By topic or filter: the index of the newest pending message that this server has dropped. */
  lackingPending(): ReadonlyMap<string, LogIndex> {
    return this.#components.historyWriter.lacking()
  }

  /** For `jwp users`. */
  get users(): Pick<Users, 'find' | 'findAll' | 'here' | 'names' | 'sessions'> {
    return this.#components.users
  }

  /** @internal For the answer to an operator's change: the servers that it has not reached, if any. */
  get unreached(): readonly string[] | undefined {
    return this.#components.mergeRetention.unreached
  }

  /** @internal For `jwp users add --from`. */
  get accountAdditions(): Pick<AccountAdditions, 'room' | 'standingOf'> {
    return this.#components.accountAdditions
  }

  /** @internal For `jwp clients`, `jwp topics` and the live page. */
  get queries(): Queries {
    return this.#components.queries
  }

  /** The consumer groups, counted without a pause. */
  groups(): GroupReport[] {
    return finish(this.queries.groups())
  }

  /** For `jwp usage`. @param username undefined: the heaviest users */
  usage(username?: string): UsageReport[] {
    return usageReports(this.#components.quotas, username)
  }

  /** The MQTT sessions, listed without a pause. */
  mqttSessions(selection: SessionSelection): SessionReports {
    return finish(this.queries.sessions(selection))
  }

  /** The audit trail as of the applied index. */
  auditTrail(): readonly AuditRow[] {
    const { auditTrail, commit } = this.#components
    return auditTrail.rowsAt(commit.applied)
  }

  /** @param after the log index at which the previous query ended */
  loadReport(after: LogIndex): LoadReport {
    return finish(this.queries.load(after))
  }

  /** The terms of this log, each with its last index, up to a subscriber's position. */
  lineageTo({ epoch, index }: { readonly epoch: Epoch; readonly index: LogIndex }): Lineage {
    const { log } = this.#components
    return log.lineageUpTo(log.lastOf(epoch, index) ?? 0)
  }

  /** @internal Whether a restore from a backup may be the reason why our log lacks this position. */
  wasRestoredWithout({ epoch, index }: { readonly epoch: Epoch; readonly index: LogIndex }): boolean {
    const { log } = this.#components
    const common = log.lastOf(epoch, index) ?? 0
    return common < index && log.lineage.some(([term, last]) => last > common && isRestoredTerm(term))
  }

  /**
   * Whether our log lacks this position but may still receive it. For a root, that is possible only if the position is
   * from a later term, which means that this root has been replaced without noticing.
   */
  isBehind({ epoch, index }: { readonly epoch: Epoch; readonly index: LogIndex }): boolean {
    const { log, role } = this.#components
    if (role.isRoot && epochNumber(epoch) <= epochNumber(log.lastEpoch ?? epoch)) return false
    return index > 0 && log.lastOf(epoch, index) !== index
  }

  /**
   * Whether this server is out of date and lacks this log position, which other servers may have. A subscriber that
   * resumed here would be set back to an earlier position.
   */
  isStranded(position: { readonly epoch: Epoch; readonly index: LogIndex }): boolean {
    return !this.#components.loads.isCurrent() && this.isBehind(position)
  }

  /** False until this server has fetched the log after its start. Logins wait meanwhile. */
  hasCaughtUp(): boolean {
    return this.#components.loads.hasCaughtUp()
  }

  hasPublisher(publisher: PublisherId): boolean {
    return this.#components.messageNumbers.hasPublisher(publisher)
  }

  /** @internal The last sequence number that this publisher had used when it expired, or 0 if none is stored. */
  expiredNumberOf(publisher: PublisherId): number {
    return this.#components.expiredPublishers.duplicatesUpTo(publisher)
  }

  /** Why a backup of this strict server may lack committed entries. */
  whyStale(): string | undefined {
    const { mode, loads } = this.#components
    const { strict } = mode
    if (strict === undefined) return undefined
    if (strict.availability.service !== 'on') return 'it has no committing root'
    return loads.hasCaughtUp() ? undefined : 'it is catching up with the log'
  }

  /** A backup of the current log. Read it to its end, or call `return`. */
  backup(): Backup {
    return backupMessages(this.#components, this.inspect().redaction())
  }

  /** For a backup: the history of a server without a disk, as of now. Undefined if it has no messages. */
  historyInMemory(): HistoryContents | undefined {
    const { storedHistory, lossLedger } = this.#components
    const copy = storedHistory.files.isVolatile === true ? storedHistory.copy(lossLedger.status) : undefined
    return copy && contentsOf(copy)
  }

  inspect(): Inspection {
    return inspectionOf(this.#components, this.#components.turn.timed)
  }

  #dispatch(input: ServerInput): void {
    const components = this.#components
    switch (input.type) {
      case 'start':
        return start(components)
      case 'tick':
        return components.turn.tick(input.readUpToMs)
      case 'send-heartbeats':
        return components.liveness.sendDue()
      case 'turn-ended':
        return components.turn.end()
      case 'link-accepted':
        return components.links.accepted(input.link, input.remoteHost)
      case 'link-connected':
        return components.linkRouter.connected(input.link)
      case 'link-opened':
        return components.linkRouter.opened(input.link, input.roundTripMs)
      case 'link-failed':
        return components.linkRouter.failed(input.link, input.why, input.info)
      case 'link-closed':
        return components.linkRouter.closed(input.link, input.info)
      case 'link-message':
        return components.linkRouter.message(input.link, input.message)
      case 'link-progress':
        return components.linkRouter.progressed(input.link)
      case 'link-blocked':
        return components.linkRouter.blocked(input.link, true)
      case 'link-drained':
        return components.linkRouter.blocked(input.link, false)
      case 'calendar':
        // The machine may have been suspended, so reserved timestamps and other servers' answers may be older than the
        // monotonic clock suggests.
        for (const component of [
          components.sequencer,
          components.balance,
          components.capacity,
          components.draining,
        ])
          component.wallClockMoved()
        return components.liveness.stalled(components.wallClock.shows(input.unixMs))
      case 'clock-granted':
        return components.sequencer.granted(input)
      case 'clock-refused':
        return components.sequencer.refused(input)
      case 'clock-elsewhere':
        return components.sequencer.elsewhere(input)
      case 'record-answered':
        return components.mode.strict?.recordAnswered(input)
      case 'promote':
        if (components.mode.strict !== undefined) return components.mode.strict.promote(input.request)
        return components.outbox.push({ type: 'answer-operator', request: input.request, info: notStrict })
      case 'client-opened':
        if (components.role.isLeaving)
          return components.outbox.push({ type: 'close-client', client: input.client })
        return input.dialect === 'mqtt' ? components.mqtt.opened(input) : this.#jsonLines.opened(input)
      case 'mqtt-packets':
        return components.mqtt.packets(input)
      case 'mqtt-ending':
        return components.mqtt.ending(input.client)
      case 'mqtt-dropped':
        return components.mqtt.drops.addUnread(input.clientId, input.count)
      case 'mqtt-sampled':
        return components.mqtt.statistics.sampled(input.sample)
      case 'client-line':
        return this.#jsonLines.line(input)
      case 'client-command':
        return components.clients.receive(input.client, input.command, valid<Command>)
      case 'client-activities':
        return this.#jsonLines.activities(input)
      case 'client-garbled':
        return components.clients.reject(input.client, input.info)
      case 'client-closed':
        return components.clients.closed(input.client, input.isReset)
      case 'client-ended':
        return components.clients.ended(input.client)
      case 'record-publisher':
        return components.messageNumbers.recordPublisher(
          input.publisher,
          input.beside && components.publisherOwners.ownerOf(input.beside),
        )
      case 'client-progress':
        return components.clients.progressed(input.client, input.bytes, input.forMs)
      case 'client-throttled':
        return components.clients.throttled(input.client, input.isOn)
      case 'client-blocked':
        return components.streams.blocked(input.client)
      case 'client-drained':
        components.streams.drained(input.client)
        components.mqtt.wake(input.client)
        components.clients.drained(input.client)
        return components.serverList.drained(input.client)
      case 'buffers-full':
        return shedBuffers(components, input.buffers, input.excessBytes)
      case 'secret-hashed':
      case 'secret-checked':
      case 'accounts-answered':
      case 'job-failed':
        return components.jobs.finished(input)
      case 'start-failed':
        return components.provisioning.failed(input)
      case 'stored':
        return components.persistence.stored(input.number)
      case 'history-stored':
        return components.storedHistory.written()
      case 'history-damaged':
        return components.storedHistory.store.scrubSoon()
      case 'store-failed':
        return components.persistence.failed(input.info)
      case 'delete-group':
        return components.groupChanges.delete(input.request, input.name, input.by)
      case 'retry-group':
        return components.groupChanges.retry(input.request, input.name, input.by)
      case 'client-action':
        return components.clientActions.make(input.request, input.action)
      case 'remove-stored':
        return components.removals.make(input.request, input.removal, input.by)
      case 'change-retention':
        return components.retentionChanges.make(input.request, input.change)
      case 'change-access':
        return components.accessChanges.make(input.request, input.change)
      case 'drain':
        return components.draining.set(input.request, input.isOn)
      case 'trace':
        return components.tracing.begin(input.trace, input.wish)
      case 'end-trace':
        return components.tracing.end(input.trace)
      case 'raise-level':
        return components.levelGate.raise(input.request, { level: input.level, by: input.by })
      case 'add-accounts':
        return components.accountAdditions.addBatch(input.request, input.accounts, input.by)
      case 'change-account':
        return components.accountChanges.make(input.request, input.change)
      case 'limits':
        return components.limitsInForce.change(input.limits, input.settings)
      case 'leave':
        return components.leaving.begin()
    }
  }
}

/** Records how much end-of-turn work this input needs at least. The components that handle it may ask for more. */
function noteInput(turnChanges: TurnChanges, input: ServerInput): void {
  switch (input.type) {
    case 'tick':
    case 'send-heartbeats':
    case 'turn-ended':
    case 'link-progress':
    case 'stored':
      return
    case 'link-message':
      return noteMessage(turnChanges, input.message)
    case 'client-activities':
    case 'mqtt-packets':
    case 'client-throttled':
    case 'clock-granted':
      return turnChanges.noteTraffic()
    default:
      return turnChanges.note()
  }
}

function noteMessage(turnChanges: TurnChanges, message: ServerInputOf<'link-message'>['message']): void {
  switch (message.type) {
    case 'HEARTBEAT':
    case 'ACK':
      return
    case 'LOG':
    case 'UP':
      return message.runs.every(isActivity) ? turnChanges.noteTraffic() : turnChanges.note()
    case 'HELD':
    case 'EVERYWHERE':
      return turnChanges.noteTraffic()
    default:
      return turnChanges.note()
  }
}

const isActivity = (run: EntryRun): boolean => run.kind === 'activity'
