/** What `jwp server` and `jwp clock` have in common: they stay until they are asked to end, or have to. */
import { exitCodes } from '../failure/exit-codes.js'
import { endRequests } from './end-request.js'
import { tellSupervisor } from './supervision.js'

interface Service {
  readonly port: number
  /** Resolves when it has ended, however it came to that. */
  readonly stopped: Promise<StopReason>
}

export interface StopReason {
  /** 0: in order. */
  readonly exitCode: number
  readonly info: string
}

/**
 * Starts it, tells the supervisor, and lets it `leave` in order when that is asked for. Resolves when it has ended.
 * @param started returns the handler of SIGHUP, which never ends it
 */
export async function runUntilEnded<Started extends Service>(
  start: () => Promise<Started>,
  leave: (service: Started) => unknown,
  started: (service: Started) => () => void,
): Promise<StopReason> {
  let isAwaited = false
  let renew = (): void => {
    isAwaited = true
  }
  const requests = endRequests(undefined, () => renew())
  try {
    const service = await Promise.race([start(), requests.first])
    // Nothing has begun yet that could be ended in order.
    if (typeof service === 'string') process.exit(exitCodes.ok)
    renew = started(service)
    // It was asked for while the service began, which may have read them before that.
    if (isAwaited) renew()
    void requests.first.then(() => leave(service))
    tellSupervisor({ type: 'listening', port: service.port })
    return await service.stopped
  } finally {
    // Listening for the end of a supervisor would keep this process alive for as long as that lives.
    requests.ignore()
  }
}
