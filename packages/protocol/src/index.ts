/**
 * @jwp/protocol: message types, codecs and limits, without I/O. Applications use `@jwp/client`. The author of another
 * client needs the first group: the client protocol's commands and error codes, topics, limits and timestamps.
 */
export * from './client-commands.js'
export * from './refusal-codes.js'
export * from './inboxes.js'
export * from './limits.js'
export * from './timestamp.js'
export * from './topics.js'

// The exports below are meant for JWP's own packages, but remain public for backward compatibility. Add new internal
// exports to `@jwp/protocol/internal`.
export {
  accessKinds,
  type AccessKind,
  verdicts,
  type Verdict,
  broadcastFilter,
  presenceFilter,
  type AccessKey,
  type AccessBody,
  type AccessRow,
  type SessionRule,
  whyNobody,
  whyNoRule,
  whyNoRuleFilter,
  accessKeyOf,
  changedRule,
  verdictOf,
  accessBodyShape,
  accessRowShape,
  sessionRuleShape,
} from './access.js'
export * from './account.js'
export * from './activity-lines.js'
export * from './address.js'
export * from './audit.js'
export * from './byte-reader.js'
export * from './client-line.js'
export * from './clock-messages.js'
export * from './contested.js'
export * from './deadline-alarm.js'
export * from './devices.js'
export * from './entry.js'
export { packBlock, packLog, packPending, unpackBlock, unpackLog, unpackPending } from './entry-block.js'
export * from './entry-run.js'
export * from './finished-line.js'
export * from './groups.js'
export * from './holdings.js'
export * from './in-batches.js'
export * from './ids.js'
export * from './iso-time.js'
export * from './json-line.js'
export * from './json-scan.js'
export * from './levels.js'
export * from './lineage.js'
export * from './machine-driver.js'
export * from './machine.js'
export * from './packed-message.js'
export { packMessage } from './packed-wire.js'
export * from './presence.js'
export * from './random.js'
export * from './retained.js'
export * from './retention.js'
export * from './run-table.js'
export type { MachineFacts } from './machine-facts.js'
export * from './server-messages.js'
export * from './snapshot-rows.js'
export * from './tree-sample.js'
export * from './utf8-length.js'
export * from './versions.js'
export * from './clock-wire.js'
export {
  type WireMessage,
  fromWire,
  toWire,
  versionSpoken,
  whatAClockSays,
  MessageFromClock,
  addressFromWire,
} from './server-wire.js'
export * from './shape.js'
export * from './visible-text.js'
export { fromBase64, toBase64 } from './base64.js'
export * from './message-record.js'
