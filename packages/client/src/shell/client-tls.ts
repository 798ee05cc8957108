/** The option `tls`, declared without Node's types, which a browser's project lacks. */

/** PEM, as text or bytes. The bytes are a `Buffer` where that type exists. */
type Pem =
  | string
  | (typeof globalThis extends { Buffer: { isBuffer(value: unknown): value is infer Bytes } } ? Bytes : never)

export interface ClientTls {
  /** The CA of the servers' certificates, or a list of CAs (default: Node's default CAs). */
  readonly ca?: Pem | Pem[] | undefined
  /** A client certificate to log in with, followed by any intermediate CAs. Needs `key`. */
  readonly cert?: Pem | undefined
  readonly key?: Pem | undefined
}
