/** Shared by JWP's own packages. Unstable: any release may change or remove these names. */
export { isSysFilter } from './access.js'
export { deadLetterIn, deadReasons, errorTextOf, maxErrorLength, metaOfDeadLetter } from './dead-letters.js'
export { entryCountOf, unpackMixedLog } from './entry-block.js'
export { isShort, joinedInLog, RunBuilder, runsOfLines, uniformFrom, uniformRuns } from './mixed-runs.js'
export { pooledBytes } from './byte-writer.js'
export { codesOfLength } from './char-codes.js'
export { hasMetaMember, stampOf } from './message-meta.js'
export { readPayload, storedLineOpening, writeRecord } from './record-codec.js'
export { unpackMessage } from './packed-wire.js'
export {
  mayRetain,
  numberAt,
  publisherAt,
  publisherEnd,
  retainAt,
  timestampAt,
  topicAt,
  uniformEnd,
  uniformStart,
} from './run-columns.js'
export { describeLoss, lossCauses } from './describe-loss.js'
export { withMeta } from './with-meta.js'
export {
  appliesTo,
  clusterRecordShape,
  recordHomeShape,
  recordProofText,
  recordRequestShape,
  recordResultShape,
  sparesOf,
} from './cluster-record.js'
export type {
  ClusterRecord,
  EtcdMembers,
  MemberId,
  RecordHome,
  RecordRequest,
  RecordResult,
  RecordWrite,
  Service,
  Standing,
  StrictJoin,
  StrictStatus,
} from './cluster-record.js'
export { cursorAt, parseCursor, type Cursor } from './history-cursor.js'
export { isMemberTopic, memberTopicOf, roomLimits, roomOf } from './rooms.js'
export { whyNoRoom } from './room-names.js'
export { specificityOf } from './filter-specificity.js'
export { depthOf } from './json-depth.js'
export { skippedTopicListShape, type SkippedTopicList, type TopicNames } from './skipped-topics.js'
export { shellWord } from './shell-word.js'
export { lowestLevel } from './levels.js'
export {
  decodeProperties,
  encodeProperties,
  isBase64,
  whyNoProperties,
  type MessageProperties,
  type StoredProperties,
} from './message-properties.js'
export * from './operator-api.js'
export { clientsTopic, isSystemTopic } from './system-topics.js'
export { whyNoExpiry } from './message-expiry.js'
export { maxMqttPacketBytes, maxStoredBytes } from './stored-size.js'
export { keywordOf } from './options/keywords.js'
export { oddSpaceIn, withOddSpace } from './options/odd-spaces.js'
export { listedNames, listOfUsers, principalText, readPrincipal, whyNoStoredPrincipal } from './principals.js'
export {
  maxBatchBytes,
  maxSlowHashes,
  maxUsersPerBatch,
  type BatchCheck,
  type CheckedUser,
} from './user-batch.js'
export {
  backlogLimits,
  maxBacklogNameLength,
  maxDeadLetterGroups,
  type BacklogStatus,
  type NearLimit,
} from './backlog-status.js'
