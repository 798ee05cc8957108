/** Turns a plan for `--strict` into one for servers without a flag, which need no disks. */
import { Random } from '@jwp/protocol'
import type { Fault } from '../faults/fault.js'
import type { WorldPlan } from './world-plan.js'

/** @param disks whether each server has one */
export function withDefaultMode(strict: WorldPlan, disks: readonly boolean[]): WorldPlan {
  const random = new Random(strict.seed ^ 0xdefa17)
  const recordHome = strict.clockReplicas === undefined && random.chance(0.6) ? 'file' : 'clock'
  // Two clusters that were founded apart would stay apart, so every server is told to join.
  const servers = strict.servers.map((server, k) => ({
    ...server,
    remote: k === 0 ? undefined : (server.remote ?? strict.servers[0]!.name),
    disk: disks[k] === true,
  }))
  // A lost record comes back by itself only if all members do, and so they must keep their disks and addresses.
  const keepsDisks = strict.faults.every(
    (fault) => fault.kind !== 'restart' || !(fault.losesDisk || fault.moves),
  )
  const losesRecord =
    keepsDisks &&
    servers.every(({ disk }) => disk) &&
    !strict.clients.some(({ isProbe }) => isProbe) &&
    random.chance(0.3)
  // A server that joins for the first time and finds no record takes itself for another user's.
  const joinedMs = Math.max(...servers.map(({ startAtMs }) => startAtMs)) + 1_500
  const loss: Fault[] = losesRecord
    ? [{ kind: 'record-lost', atMs: Math.floor(random.between(joinedMs, strict.harmMs)) }]
    : []
  const faults = [...strict.faults, ...loss].sort((a, b) => a.atMs - b.atMs)
  return { ...strict, faults, minInSync: 1, recordHome, sparesLastMember: random.chance(0.75), servers }
}
