/**
 * `$sys/events`: what happens to the servers, for clients that a rule of the operators names. They are messages like
 * others, in the one log, so that a reader misses none when its own server dies. That costs every server a copy, so
 * they are published only while somebody may read them.
 */
import { anonymous, endingFor, eventsTopic, finishLine, jsonForOneLine, type Platform } from '@jwp/protocol'
import type { ServerEvent } from '../../effects.js'
import { besideOwnFields } from '../../event-fields.js'
import type { OwnEntries } from '../../replication/log/own-entries.js'
import type { Permissions } from '../acl/permissions.js'
import type { Self } from '../../self.js'
import type { RoleKeeper } from '../../replication/tree/role.js'

export interface EventsTopicNeeds {
  readonly self: Pick<Self, 'address'>
  readonly role: Pick<RoleKeeper, 'isOrphan'>
  readonly permissions: Pick<Permissions, 'now'>
  readonly ownEntries: Pick<OwnEntries, 'publishActivity'>
  readonly platform: Pick<Platform, 'encodeUtf8'>
}

/** Rare ones, about the tree. Who logs in is told by the feature `presence`, to those who may know. */
const toldKinds: ReadonlySet<ServerEvent['event']> = new Set<ServerEvent['event']>([
  'became-root',
  'became-child',
  'orphaned',
  'child-joined',
  'child-lost',
  'merging',
  'users-gone',
  'draining',
  'stepping-down',
  'drained',
  'drain-ended',
  'leaving',
])
/** While this server looks for a parent, the newest so many wait. */
const maxWaiting = 64

export class EventsTopic {
  readonly #needs: EventsTopicNeeds
  #waiting: ServerEvent[] = []

  constructor(needs: EventsTopicNeeds) {
    this.#needs = needs
  }

  /** Something was reported, in the middle of whatever it is about. */
  noted(event: ServerEvent): void {
    if (!toldKinds.has(event.event) || !this.#needs.permissions.now.opensEvents) return
    this.#waiting.push(event)
    if (this.#waiting.length > maxWaiting) this.#waiting.shift()
  }

  /** Some were reported after this turn's were published. */
  get hasMore(): boolean {
    return this.#waiting.length > 0 && !this.#needs.role.isOrphan
  }

  /** End of a turn. */
  flush(): void {
    if (!this.hasMore) return
    for (const event of this.#waiting.splice(0))
      this.#needs.ownEntries.publishActivity({
        line: this.#lineOf(event),
        topic: eventsTopic,
        retain: undefined,
      })
  }

  #lineOf(event: ServerEvent): Uint8Array {
    const { self, platform } = this.#needs
    const members = jsonForOneLine({ server: self.address.name, ...besideOwnFields(event) }).slice(1, -1)
    return finishLine(platform.encodeUtf8(members), endingFor(anonymous, platform))
  }
}
