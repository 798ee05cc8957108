/** Reads one turn's batch of the log for a stream. `EventBuffer` divides it among the subscribers. */
import { maxBatchBytes, type ClientId, type LogIndex, type LogRun } from '@jwp/protocol'
import type { Sessions } from '../sessions/sessions.js'
import type { Log } from '../../replication/log/log.js'
import type { PolicyTable } from '../history/rules.js'
import { ArchivedBacklog, type ArchivedBacklogNeeds } from './archived-backlog.js'
import type { Gaps } from './gaps.js'
import type { ControlEvents } from './control-events.js'
import { owedSectionAfter, type OwedSection } from './owed-section.js'
import { EventBuffer } from './event-buffer.js'
import type { ReadingRights } from '../acl/reading-rights.js'
import type { Stream } from './stream.js'
import type { StreamWriter } from './stream-writer.js'
import type { Streams } from './streams.js'
import type { Readers, TopicReaders } from './topic-readers.js'

export interface StreamReaderNeeds extends ArchivedBacklogNeeds {
  readonly log: Pick<Log, 'activitiesBetween' | 'base' | 'epochAt' | 'runFrom'>
  readonly persistent: { readonly voids: ReadonlySet<LogIndex> }
  readonly policies: Pick<PolicyTable, 'purgedUpTo'>
  readonly streams: Pick<Streams, 'roomIn'>
  readonly writer: Pick<StreamWriter, 'write'>
  readonly control: Pick<ControlEvents, 'add' | 'schedulePosition' | 'sendOnline'>
  readonly gaps: Pick<Gaps, 'jump' | 'pass' | 'tellSkipped'>
  readonly sessions: Pick<Sessions, 'appliedNumber'>
  readonly topicReaders: Pick<TopicReaders, 'filtersOf' | 'of'>
  readonly readingRights: Pick<ReadingRights, 'among' | 'begin'>
  /** These clients have reached an ACL change at this index. */
  readonly onAccessChanged: (clients: readonly ClientId[], index: LogIndex) => void
}

/**
 * Cost in bytes of skipping a run without subscribers, so that a lagging client cannot use a whole turn for scanning.
 */
const passedRunBytes = 64
/** Read from the history per stream and turn. Higher: faster backlogs, and slower live delivery beside them. */
const archiveBytes = 65_536

export class StreamReader {
  readonly #needs: StreamReaderNeeds

  readonly #backlogs = new WeakMap<Stream, ArchivedBacklog>()
  /** The backlog section at the cursor; undefined: the current filters apply. */
  #section: OwedSection | undefined

  constructor(needs: StreamReaderNeeds) {
    this.#needs = needs
  }

  /**
   * @param applied the end of what may be delivered
   * @param isBehind the stream had not reached the end of the log in the previous turn
   * @returns false if it waits for history that is being copied
   */
  read(stream: Stream, applied: LogIndex, isBehind: boolean): boolean {
    const { log, streams, writer, control, gaps, readingRights } = this.#needs
    stream.before = stream.cursor
    this.#section = undefined
    if (stream.cursor < log.base) {
      const canContinue = this.#readArchive(stream)
      if (stream.cursor < log.base) return canContinue
      this.#backlogs.delete(stream)
      // Presence changes are not archived, so resend the list.
      if (stream.presenceAfter !== undefined) control.sendOnline(stream)
    }
    readingRights.begin(isBehind)
    let buffer = new EventBuffer()
    let bytes = 0
    const maxBytes = takeStep(stream)
    while (stream.cursor < applied && bytes < maxBytes && stream.clients.size > 0) {
      const room = streams.roomIn(stream) - buffer.activities
      if (room === 0) break
      const hole = stream.skippedRanges[0]
      if (hole !== undefined && stream.cursor >= hole[0]) {
        writer.write(stream, buffer)
        buffer = new EventBuffer()
        gaps.jump(stream, hole[1])
        continue
      }
      const to = Math.min(applied, hole?.[0] ?? applied, this.#sectionEnd(stream))
      const run = log.runFrom(stream.cursor + 1, to)
      if (run.kind === 'activity') bytes += this.#addActivities(buffer, stream, run, maxBytes - bytes, room)
      else if (run.kind === 'skip') {
        stream.cursor++
        // Flush first, to keep GAP in order with the messages.
        writer.write(stream, buffer)
        buffer = new EventBuffer()
        gaps.tellSkipped(stream)
      } else if (run.kind === 'access' || run.kind === 'rule') {
        stream.cursor++
        writer.write(stream, buffer)
        buffer = new EventBuffer()
        this.#needs.onAccessChanged([...stream.clients], stream.cursor)
        this.#section = undefined
        readingRights.begin(isBehind)
      } else if (run.kind !== 'marker' && stream.presenceAfter === undefined) {
        // After a failover, each of thousands of streams passes thousands of logins.
        stream.cursor += run.count
      } else {
        stream.cursor++
        bytes += control.add(buffer, stream, run.entryAt(0))
      }
    }
    writer.write(stream, buffer)
    if (stream.cursor >= (stream.owed?.upTo ?? Infinity)) stream.owed = undefined
    if (stream.had !== undefined && stream.cursor === applied) this.#forgetHad(stream)
    return true
  }

  /** Reads what has left the log, for a stream with one client. @returns false if it must wait */
  #readArchive(stream: Stream): boolean {
    const { log, streams, writer, gaps, readingRights, topicReaders } = this.#needs
    const { clients, taken, owed } = stream
    const [only] = clients
    const subscriber = {
      filters: taken === 'broadcasts' ? [] : [...topicReaders.filtersOf(only!)],
      broadcasts: taken !== 'topics',
      durable: owed?.durable.map(([filter]) => filter) ?? [],
      away: owed?.awayRanges ?? stream.skippedRanges,
    }
    let backlog = this.#backlogs.get(stream)
    if (backlog?.isValid(subscriber.filters, stream.cursor) !== true)
      this.#backlogs.set(stream, (backlog = new ArchivedBacklog(this.#needs, subscriber, stream.cursor)))
    readingRights.begin(true)
    let buffer = new EventBuffer()
    let bytes = 0
    const maxBytes = Math.min(archiveBytes, takeStep(stream))
    for (let next = backlog.next(stream.cursor); next !== undefined; next = backlog.next(stream.cursor)) {
      const { run, index } = next
      const room = streams.roomIn(stream) - buffer.activities
      if (room === 0) break
      const hole = stream.skippedRanges.find(([, to]) => to >= index)
      const isSkipped = run !== undefined && hole !== undefined && hole[0] < index
      const passed = isSkipped ? Math.min(hole[1], backlog.end) : index - 1
      if (passed > stream.cursor) {
        const missed = backlog.missedIn(stream.cursor, passed)
        // A client learns of new epochs from the lineage in GAP.
        if (missed > 0 || passed === log.base || log.epochAt(passed) !== log.epochAt(stream.cursor)) {
          writer.write(stream, buffer)
          buffer = new EventBuffer()
          gaps.pass(stream, passed, missed)
        } else stream.cursor = passed
        stream.skippedRanges = stream.skippedRanges.filter(([, to]) => to > passed)
      }
      if (run === undefined || clients.size === 0) break
      if (isSkipped) continue
      const count = Math.min(run.count, Math.min(hole?.[0] ?? Infinity, this.#sectionEnd(stream)) - passed)
      bytes += this.#addActivities(buffer, stream, run.slice(0, count), maxBytes - bytes, room)
      if (bytes >= maxBytes) break
    }
    writer.write(stream, buffer)
    return stream.cursor < backlog.end || !backlog.endsAtHole
  }

  /** Enters the backlog section at the cursor. @returns its last index */
  #sectionEnd({ owed, cursor, clients }: Stream): LogIndex {
    if (owed !== undefined && cursor >= (this.#section?.upTo ?? 0)) {
      const [only] = clients
      const { topicReaders } = this.#needs
      this.#section =
        cursor < owed.upTo ? owedSectionAfter(owed, cursor, topicReaders.filtersOf(only!)) : undefined
    }
    return this.#section?.upTo ?? Infinity
  }

  /** Adds at least one message, and at most `room` messages or `maxBytes`. @returns their size in bytes */
  #addActivities(buffer: EventBuffer, stream: Stream, run: LogRun, maxBytes: number, room: number): number {
    const { readingRights, control, policies } = this.#needs
    const first = stream.cursor + 1
    const recipients = readingRights.among(this.#subscribersOf(run, stream), run.topic, first, stream.clients)
    if (recipients !== 'all' && recipients.length === 0) {
      stream.cursor += run.count
      control.schedulePosition(stream)
      return passedRunBytes
    }
    const count = Math.min(run.endWithin(0, maxBytes), room)
    const had = stream.had?.get(run.publisher) ?? 0
    const isVoid = this.#needs.persistent.voids.has(first)
    const purged = first > stream.joinedAt ? 0 : policies.purgedUpTo(run.topic, stream.joinedAt)
    const from = Math.min(
      count,
      Math.max(run.countUpTo(had), purged + 1 - run.firstTimestamp, isVoid ? 1 : 0),
    )
    stream.cursor += count
    if (from === count) return 0
    const part = run.slice(from, count)
    const batch = { run: part, first: first + from, format: stream.format, past: undefined }
    if (recipients === 'all') buffer.addForAll(batch)
    else {
      buffer.addFor(recipients, batch)
      control.schedulePosition(stream)
    }
    return part.byteLength
  }

  /** The subscribers of this run, before ACLs. The sets may include clients of other streams. */
  #subscribersOf({ topic }: LogRun, { taken, clients }: Stream): 'all' | readonly Readers[] {
    if (topic === undefined) return taken === 'topics' || this.#section?.isAway === true ? [] : 'all'
    if (taken === 'broadcasts') return []
    if (this.#section !== undefined) return this.#section.takes(topic) ? 'all' : []
    const readers = this.#needs.topicReaders.of(topic)
    if (clients.size > 1) return readers
    const [only] = clients
    return readers.some((each) => each.has(only!)) ? 'all' : []
  }

  #forgetHad(stream: Stream): void {
    for (const [publisher, n] of stream.had!) if (this.#needs.sessions.appliedNumber(publisher) < n) return
    stream.had = undefined
  }
}

function takeStep(stream: Stream): number {
  const { stepBytes } = stream
  stream.stepBytes = Math.min(maxBatchBytes, 2 * stepBytes)
  return stepBytes
}
