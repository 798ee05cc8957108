/** Completes the option `limits` with the defaults for Node or for a page. */
import { defaultClientLimits, type ClientLimits, type ClientOptions } from '@jwp/client/core'

const pageLimits = {
  /** A mobile link may stall for 4 s, and TCP then takes about as long again to retransmit. */
  ackWaitMs: 10_000,
  /** Other commands, such as the renewal of a login, wait behind the messages in flight. */
  windowBytes: 262_144,
} as const
/** A WebSocket over TLS opens after three round trips, which may take 600 ms each. */
const pageConnectLimits = { connectWithinMs: 3_000, connectAtMostMs: 8_000 } as const
/** Enough for round trips of 6 s, as on a congested 2G link. */
const pageSeedConnectAtMostMs = 20_000

/** Limits that work as a pair have the same meaning everywhere once the program sets either. */
export function tuningOf(
  isPage: boolean,
  given: Partial<ClientLimits> = {},
): Pick<ClientOptions, 'limits' | 'restsWhenIdle' | 'seedConnectAtMostMs'> {
  const connectsSlowly = isPage && (given.connectWithinMs ?? given.connectAtMostMs) === undefined
  return {
    limits: {
      ...defaultClientLimits,
      ...(isPage && pageLimits),
      ...(connectsSlowly && pageConnectLimits),
      ...given,
    },
    restsWhenIdle: isPage && (given.pingEveryMs ?? given.silenceLimitMs) === undefined,
    ...(connectsSlowly && { seedConnectAtMostMs: pageSeedConnectAtMostMs }),
  }
}
