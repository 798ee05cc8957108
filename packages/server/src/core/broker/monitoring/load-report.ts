/** What `jwp top` shows of a server besides its status and metrics. Computed on demand. */
import type { LogIndex } from '@jwp/protocol'
import type { LogHold, Retention } from '../../replication/log/retention.js'
import { busyTopics, type BusyTopics, type BusyTopicsNeeds } from './busy-topics.js'
import { slowReaders, type SlowReader, type SlowReadersNeeds } from './slow-readers.js'

export interface LoadReportNeeds extends BusyTopicsNeeds, SlowReadersNeeds {
  readonly log: BusyTopicsNeeds['log'] & SlowReadersNeeds['log']
  readonly commit: BusyTopicsNeeds['commit']
  readonly streams: BusyTopicsNeeds['streams'] & SlowReadersNeeds['streams']
  readonly retention: Pick<Retention, 'hold'>
}

export interface LoadReport {
  readonly busy: BusyTopics
  readonly slowReaders: readonly SlowReader[]
  /** Why the oldest entry of the log is still kept; undefined: the log is empty. */
  readonly hold: LogHold | undefined
}

/** @param after the log index at which the previous query ended */
export const loadReportOf = (needs: LoadReportNeeds, after: LogIndex): LoadReport => ({
  busy: busyTopics(needs, after),
  slowReaders: slowReaders(needs),
  hold: needs.retention.hold,
})
