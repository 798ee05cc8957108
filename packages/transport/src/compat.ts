/** Names and signatures of release fe26327, kept for programs that were written against it. */
export {
  /** @deprecated Import it from `@jwp/lines`. */
  LineConnection,
  /** @deprecated Import it from `@jwp/lines`. */
  LineSplitter,
  /** @deprecated Import it from `@jwp/lines`. */
  WriteUtfSplitter,
  /** @deprecated Import it from `@jwp/lines`. */
  asClient,
  /** @deprecated Import it from `@jwp/lines`. */
  asServer,
  /** @deprecated Import it from `@jwp/lines`. */
  certificateWarning,
  /** @deprecated Import it from `@jwp/lines`. */
  contextOf,
  /** @deprecated Import it from `@jwp/lines`. */
  decodeModifiedUtf8,
  /** @deprecated Import it from `@jwp/lines`. */
  dialLines,
  /** @deprecated Import it from `@jwp/lines`. */
  parseLine,
  /** @deprecated Import it from `@jwp/lines`. */
  parseModifiedUtf8Line,
  /** @deprecated Import it from `@jwp/lines`. */
  parseUtf8Line,
  /** @deprecated Import it from `@jwp/lines`. */
  type ClientTls,
  /** @deprecated Import it from `@jwp/lines`. */
  type DialAttempt,
  /** @deprecated Import it from `@jwp/lines`. */
  type DialFailure,
  /** @deprecated Import it from `@jwp/lines`. */
  type DialTarget,
  /** @deprecated Import it from `@jwp/lines`. */
  type DialTls,
  /** @deprecated Import it from `@jwp/lines`. */
  type LineConnectionOptions,
  /** @deprecated Import it from `@jwp/lines`. */
  type ParsedLine,
  /** @deprecated Import it from `@jwp/lines`. */
  type Splitter,
  /** @deprecated Import it from `@jwp/lines`. */
  type TlsIdentity,
  /** @deprecated Use `DialIdentity` from `@jwp/lines`. */
  type DialIdentity as DialManner,
} from '@jwp/lines'
