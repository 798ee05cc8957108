/**
 * @jwp/server/core: the server as a pure state machine, shared by the real server and the simulator. To drive it,
 * create a `ServerCore` from `ServerOptions`, give it each `ServerInput`, and carry out each `ServerEffect`.
 */
export { applyChange, nothingStored } from './apply-change.js'
export type { BaseAdvance, StoreChange, StoredBase, StoredState } from './replication/log/store-change.js'
export type { LogStore, StoredBlock } from './replication/log/log-store.js'
export { MemoryLogStore } from './replication/log/memory-log-store.js'
export type { ServerEffect, ServerEffectOf, ServerEffectType, ServerEvent } from './effects.js'
export type { ServerFigures } from './figures.js'
export type { ServerInput, ServerInputOf, ServerInputType } from './inputs.js'
export {
  defaultLimits,
  defaultTiming,
  reportEveryMsFor,
  type GrowthOptions,
  type Limits,
  type ServerOptions,
  type Timing,
} from './options.js'
export { ServerCore } from './server-core.js'
export type { Inspection } from './status.js'

// The exports below are meant for JWP's own packages, but remain public for backward compatibility. Add new internal
// exports to an `/internal` entry point.
export type { BackupMessage } from './replication/backup/backup-messages.js'
export { restoredState } from './replication/backup/restored-state.js'
export { valuesIn } from './protocols/http/address-query.js'
export type { StoredTable } from './broker/common/projection.js'
export { joinParts } from './broker/common/projection.js'
export { storedTables } from './broker/tables.js'
export { entryWords } from './broker/common/entry-summary.js'
export { shownRuleOf } from './broker/common/stored-rules.js'
export type { ClientRefusal } from './effects.js'
export { besideOwnFields } from './base/event-fields.js'
export type { LiveLimits } from './live-limits.js'
export type { DrainProgress } from './broker/placement/draining.js'
export type { OfflinePolicy } from './flags/policies.js'
export { parseEventId, sse, sseMessages, type LogPosition } from './protocols/http/sse-encoder.js'
export { encodeJsonLines } from './protocols/json-lines/line-encoder.js'
export type { StreamEvent } from './protocols/json-lines/json-output.js'
export { EventSession, type EventRequest } from './protocols/http/event-session.js'
export { historyRequestOf, nextPageQuery } from './protocols/http/history-query.js'
export { loginCommand, publishCommand } from './protocols/http/http-commands.js'
export type { KnownRecipient, KnownUser, UserSession } from './broker/operators/users.js'
export type { BusyTopic, BusyTopics } from './broker/monitoring/busy-topics.js'
export type { LoadReport } from './broker/monitoring/load-report.js'
export type { Passage, TraceWish, TraceWord } from './broker/monitoring/trace-records.js'
export type { SlowReader } from './broker/monitoring/load-report.js'
export type { Batch, Chunk, HistoryContents, TopicRecord } from './broker/history/values/chunk-store.js'
export { expirySecondsOf, storedMessagesOf } from './protocols/mqtt/messages.js'
export * as mqtt from './protocols/mqtt/packets.js'
export type { MessageBatch } from './broker/common/stream-event.js'
