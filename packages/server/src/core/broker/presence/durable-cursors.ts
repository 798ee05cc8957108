/**
 * Logs the cursors of durable subscriptions. A subscription follows its device's cursor, which costs no entry. One that
 * is not being read is held at its own position, logged before the device's cursor passes it.
 */
import {
  maxPositionTerms,
  recipientOf,
  type CursorBody,
  type DurableFilter,
  type LogIndex,
  type Platform,
  type PresenceRow,
} from '@jwp/protocol'
import type { ClientState } from '../sessions/client-state.js'
import type { ReadFlow } from '../sessions/read-flow.js'
import type { LevelGate } from '../../replication/log/level-gate.js'
import type { Log } from '../../replication/log/log.js'
import type { OwnEntries } from '../../replication/log/own-entries.js'
import type { Presence } from './presence.js'

export interface DurableCursorsNeeds {
  readonly presence: Pick<Presence, 'row'>
  readonly log: Pick<Log, 'lineageUpTo'>
  readonly levelGate: Pick<LevelGate, 'open'>
  readonly ownEntries: Pick<OwnEntries, 'publish'>
  readonly readFlow: Pick<ReadFlow, 'pause' | 'resume'>
  readonly platform: Pick<Platform, 'encodeUtf8'>
}

interface Cursor {
  readonly filter: string
  readonly after: LogIndex
  readonly isHeld: boolean
}

/** Entries in flight per device; reading from its client pauses at this limit. */
const maxPending = 64

export class DurableCursors {
  readonly #needs: DurableCursorsNeeds
  /** By device: entries that are published and not applied, oldest first. */
  readonly #pending = new Map<string, (readonly Cursor[])[]>()

  constructor(needs: DurableCursorsNeeds) {
    this.#needs = needs
  }

  /** The device's row lacks cursors that this server has published. */
  isPending(device: string): boolean {
    return this.#pending.has(device)
  }

  /**
   * The client has handled everything up to `index`, except that the listed subscriptions are at their own positions.
   * @returns how far the device's cursor may move: below feature level 3 it waits for the slowest subscription
   */
  confirmed(client: ClientState, index: LogIndex, listed: readonly DurableFilter[] = []): LogIndex {
    if (client.member?.device === undefined) return index
    const device = recipientOf(client.member.username, client.member.device)
    const row = this.#needs.presence.row(device)
    // A client without the feature is served every subscription from its own cursor.
    const positions = client.features.tracksCursors
      ? listed
      : (row?.held ?? []).map((filter) => [filter, index] as const)
    if (positions.length === 0) return index
    const known = this.#known(device, row)
    const changes = positions
      .map(([filter, after]): Cursor => ({
        filter,
        after: Math.max(after, handledByOthers(row, filter)),
        isHeld: after < index,
      }))
      .filter(({ filter, after, isHeld }) => {
        const before = known.get(filter)
        if (before === undefined) return isHeld
        return isHeld !== before.isHeld || after > Math.max(before.after, isHeld ? 0 : index)
      })
    if (changes.length === 0) return index
    if (this.#needs.levelGate.open('cursor') !== undefined)
      return Math.min(index, ...changes.map(({ after }) => after))
    this.#publish(client, device, changes)
    return index
  }

  #known(device: string, row: PresenceRow | undefined): ReadonlyMap<string, Cursor> {
    const held = new Set(row?.held)
    const logged = (row?.durable ?? []).map(([filter, after]) => ({
      filter,
      after,
      isHeld: held.has(filter),
    }))
    const pending = this.#pending.get(device) ?? []
    return new Map([...logged, ...pending.flat()].map((cursor) => [cursor.filter, cursor]))
  }

  #publish(client: ClientState, device: string, changes: readonly Cursor[]): void {
    const { log, ownEntries, platform, readFlow } = this.#needs
    const pending = this.#pending.get(device) ?? []
    this.#pending.set(device, pending)
    if (pending.push(changes) >= maxPending) readFlow.pause(client, 'subscribing')
    const body: CursorBody = {
      device,
      cursors: changes.map(({ filter, after, isHeld }) => ({
        filter,
        after: log.lineageUpTo(after).slice(-maxPositionTerms),
        ...(isHeld ? { held: true } : {}),
      })),
    }
    ownEntries.publish('cursor', platform.encodeUtf8(JSON.stringify(body)), () => {
      pending.shift()
      if (pending.length === 0) this.#pending.delete(device)
      readFlow.resume(client, 'subscribing')
    })
  }
}

/**
 * Runs of one device may overlap. One that has ended since a live one began has handled every filter that follows the
 * device's cursor up to there, so a hold by the live run must not move the filter back.
 */
function handledByOthers(row: PresenceRow | undefined, filter: string): LogIndex {
  if (row === undefined || row.held?.includes(filter) === true) return 0
  const isFollowing = row.durable?.some(([its]) => its === filter) === true
  return isFollowing && row.connections.some(([, , from]) => from < row.cursor) ? row.cursor : 0
}
