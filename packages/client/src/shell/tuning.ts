/** Completes the option `limits` with the defaults for Node or for a page. */
import { defaultClientLimits, type ClientLimits, type ClientOptions } from '@jwp/client/core'

/** A mobile link may stall for 4 s, and TCP then takes about as long again to retransmit. */
const pageLimits = { ackWaitMs: 10_000 } as const
/** A WebSocket over TLS opens after three round trips, which may take 600 ms each. */
const pageConnectLimits = { connectWithinMs: 3_000, connectAtMostMs: 8_000 } as const

/** Limits that work as a pair have the same meaning everywhere once the program sets either. */
export function tuningOf(
  isPage: boolean,
  given: Partial<ClientLimits> = {},
): Pick<ClientOptions, 'limits' | 'restsWhenIdle'> {
  const connectsSlowly = isPage && (given.connectWithinMs ?? given.connectAtMostMs) === undefined
  return {
    limits: {
      ...defaultClientLimits,
      ...(isPage && pageLimits),
      ...(connectsSlowly && pageConnectLimits),
      ...given,
    },
    restsWhenIdle: isPage && (given.pingEveryMs ?? given.silenceLimitMs) === undefined,
  }
}
