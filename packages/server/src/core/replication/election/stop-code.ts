/** A machine-readable reason why a server cannot join its configured parent. */
export type StopCode =
  /** No protocol version in common. */
  | 'version'
  /** One of the two cannot read the other's log. */
  | 'outdated'
  /** One of the two clusters was restored from a backup. */
  | 'restored'
  /** Only one of the two servers is in strict mode, or they belong to different strict clusters. */
  | 'mode'
  | 'name-taken'
  | 'tls'
  | 'secret'

/** Exit with this code, after a graceful shutdown or a fatal error. */
export interface StopEffect {
  readonly type: 'stop'
  readonly exitCode: number
  readonly info: string
  readonly code?: StopCode
}

/** The first match counts: a version or level refusal quotes host names, which may contain any of the later words. */
const denials: readonly (readonly [RegExp, StopCode])[] = [
  [/no protocol version in common/, 'version'],
  [/a log at level \d+ cannot go to/, 'outdated'],
  [/the mode must match on all servers|different strict clusters/, 'mode'],
  [/TLS|certificate/, 'tls'],
  [/secret/, 'secret'],
]

/** Decodes a peer's AUTHENTICATION_FAIL, which in the released server protocol carries only text. */
export const denialCode = (info: string): StopCode | undefined =>
  denials.find(([pattern]) => pattern.test(info))?.[1]
