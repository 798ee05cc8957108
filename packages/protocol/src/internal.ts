/** Shared by JWP's own packages. Unstable: any release may change or remove these names. */
export { isSysFilter } from './access.js'
export { deadLetterIn, deadReasons, errorTextOf, maxErrorLength, metaOfDeadLetter } from './dead-letters.js'
export { entryCountOf } from './entry-block.js'
export { describeLoss, lossCauses } from './loss-words.js'
export { withMeta } from './with-meta.js'
export {
  appliesTo,
  clusterRecordShape,
  recordProofText,
  recordRequestShape,
  recordResultShape,
} from './cluster-record.js'
export type {
  ClusterRecord,
  MemberId,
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
export { depthOf } from './json-depth.js'
export { levelSix } from './level-six.js'
export {
  decodeProperties,
  encodeProperties,
  isBase64,
  whyNoProperties,
  type MessageProperties,
  type StoredProperties,
} from './message-properties.js'
