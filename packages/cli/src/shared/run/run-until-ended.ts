/** The lifecycle shared by `jwp server` and `jwp clock`: run until asked to stop, or until a fatal error. */
import { exitCodes } from '../failure/exit-codes.js'
import { endRequests } from './end-request.js'
import { notifySupervisor } from './supervision.js'

interface Service {
  readonly port: number
  /** Resolves when the service has stopped, for any reason. */
  readonly stopped: Promise<StopReason>
}

export interface StopReason {
  /** The process's exit code, 0 after a graceful shutdown. */
  readonly exitCode: number
  readonly info: string
}

/**
 * Starts a service, notifies the supervisor, and calls `leave` on a shutdown request. Resolves when the service has
 * stopped.
 * @param started returns the SIGHUP handler; SIGHUP never stops a service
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
    // The request came during start-up, so there is nothing to shut down yet.
    if (typeof service === 'string') process.exit(exitCodes.ok)
    renew = started(service)
    // Replay a SIGHUP received during start-up, because the files may have been read before it.
    if (isAwaited) renew()
    void requests.first.then(() => leave(service))
    notifySupervisor({ type: 'listening', port: service.port })
    return await service.stopped
  } finally {
    // The IPC listeners would keep this process alive for as long as its supervisor runs.
    requests.ignore()
  }
}
