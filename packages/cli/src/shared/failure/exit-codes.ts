/**
 * The exit codes of `jwp`. They are documented in this package's README and in `jwp --help`, and scripts rely on them.
 */
export const exitCodes = {
  ok: 0,
  /** A guarantee was violated (`demo`, `sim`), or a failure has no more specific code. */
  failed: 1,
  /** The command line is invalid. Nothing was started. */
  usage: 2,
  /** The port is in use or may not be opened. */
  cannotListen: 3,
  /** The server refused: wrong secret, name taken or login failed. */
  refused: 4,
  /** The connection was refused, the host is unknown, or the peer does not speak the protocol. */
  unreachable: 5,
  /** `jwp history` printed what the server has, but messages may be missing. */
  incomplete: 6,
  /** The condition of `jwp pub --if-last` did not hold. Nothing was published. */
  conflict: 7,
  /** `jwp get`: the topic has no retained message. */
  notFound: 8,
  /** A second Ctrl-C (128 + SIGINT). */
  interrupted: 130,
} as const

export type ExitCode = (typeof exitCodes)[keyof typeof exitCodes]
