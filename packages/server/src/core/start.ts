/** Startup: searches for this server's cluster, or starts a new one. */
import type { Layers } from './layers.js'

const strictFolder = 'this data directory belongs to a strict cluster: start the server without --no-strict'

export function start(layers: Layers): void {
  const { options, log, deadpool, search, founding, turn, outbox, quarantine, mode } = layers
  const isStrictFolder = layers.persistence.strict !== undefined
  const whyNot = mode.strict === undefined && isStrictFolder ? strictFolder : mode.strict?.start()
  if (whyNot !== undefined) return outbox.push({ type: 'stop', exitCode: 2, info: whyNot })
  quarantine.restore()
  layers.revocations.restore()
  layers.absentDevices.start()
  turn.begin()
  layers.history.policyEnds.start()
  // A server that restarts with a log and stored contacts searches for its cluster even if it was the root, since the
  // others may have continued without it.
  const known = deadpool.candidates().length
  const hasCluster = options.remote === undefined && log.last > 0 && known > 0
  if (hasCluster) outbox.report({ event: 'asking-remembered', count: known, named: undefined })
  const { strict } = mode
  const hasRecord = strict !== undefined && !strict.clusterMode.isUndecided
  if (hasCluster || hasRecord || options.remote !== undefined || options.peers !== undefined)
    return search.begin({ left: undefined })
  if (strict !== undefined) {
    // If the cluster of the previous run is still running, a second one would be a fork.
    deadpool.askRemembered()
    return deadpool.isAskingRemembered ? search.begin({ left: undefined }) : strict.lone.found()
  }
  // Forget the stored contacts, so that this root does not probe them: two clusters must not merge just because their
  // servers once met.
  if (deadpool.hasRemembered) {
    outbox.report({ event: 'remembered-left-alone', count: options.contacts.length })
    deadpool.forgetRemembered()
  }
  founding.found({ isCertainlyAlone: true })
}
