/** Thrown when a server's status cannot be fetched. */
export class NoStatus extends Error {
  readonly why:
    /** Nothing listens at the address, the peer does not answer, or it is not a JWP server. */
    | 'unreachable'
    /** The server rejected the secret. */
    | 'secret'
    /** The server requires TLS, or a different certificate. */
    | 'tls'
    /** The server does not seem to use TLS. */
    | 'no-tls'
    /** The server's certificate is not signed by a trusted CA. */
    | 'untrusted'
    /** No version of the protocol in common. */
    | 'version'

  constructor(why: NoStatus['why'], message: string) {
    super(message)
    this.name = 'NoStatus'
    this.why = why
  }
}
