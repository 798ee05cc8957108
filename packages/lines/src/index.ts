/**
 * @jwp/lines: line framing over TCP and TLS. Any release may change these names. Applications use `@jwp/client`, which
 * also exports `ClientTls`.
 */
export { failLater, type DialAttempt, type DialFailure } from './dial-attempt.js'
export {
  failureInfo,
  failureOf,
  flawOf,
  tlsFailureIn,
  type DialIdentity,
  type DialTarget,
} from './dial-failure.js'
export { dialLines } from './dial-lines.js'
export { endSoon } from './end-soon.js'
export * from './line-connection.js'
export type { LineFraming } from './line-framing.js'
export * from './line-splitter.js'
export * from './modified-utf8.js'
export { nodeAlarmClock, steadyUnixMs } from './node-time.js'
export { openSocket, type SocketOutcome } from './open-socket.js'
export * from './parse-json.js'
export {
  certificateOf,
  setCertificate,
  type PeerCertificate,
  fateOf,
  hasSeenEnd,
  hostOf,
  isFromThisMachine,
  copyOrigin,
  hasOrigin,
  nameOf,
  setOrigin,
  reachedAtOf,
} from './socket-facts.js'
export {
  asClient,
  asServer,
  certificatesIn,
  isSignedBy,
  certificateWarning,
  tlsFailureInfo,
  contextOf,
  whyUntrusted,
  type ClientTls,
  type DialTls,
  type TlsFailure,
  type TlsIdentity,
} from './tls.js'
export { TurnShare, type TurnLimits, type TurnReader } from './turn-share.js'
export * from './write-utf-splitter.js'
