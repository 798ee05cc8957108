/** Dependencies shared by all layers of a server. */
import { Random, serverId, type Platform } from '@jwp/protocol'
import type { ServerEvent } from './effects.js'
import type { ServerOptions } from './options.js'
import { Outbox } from './outbox.js'
import { Self } from './self.js'
import { TurnChanges } from './turn-changes.js'

export interface Shared {
  readonly self: Self
  readonly options: ServerOptions
  readonly platform: Platform
  readonly random: Random
  readonly time: { nowMs: number }
  readonly news: TurnChanges
  readonly outbox: Outbox
}

export function createShared(
  options: ServerOptions,
  platform: Platform,
  onReport: (event: ServerEvent) => void,
): Shared {
  const news = new TurnChanges()
  const outbox = new Outbox((event) => {
    news.note()
    onReport(event)
  })
  const self = new Self(serverId(options.self.name, options.incarnation), options.self)
  return { self, options, platform, random: new Random(options.seed), time: { nowMs: 0 }, news, outbox }
}
