/**
 * What a network may have besides servers, a clock and clients that hear everything. The seed chooses, unless `--with`
 * does.
 */
import { Random } from '@jwp/protocol'

export const extras = ['clocks', 'topics', 'devices', 'web', 'far', 'users', 'tokens', 'mqtt'] as const
export type Extra = (typeof extras)[number]

export const extraInWords: Readonly<Record<Extra, string>> = {
  clocks: 'three clocks over etcd',
  topics: 'topics',
  devices: 'reconnecting devices',
  web: 'WebSocket clients',
  far: 'far lines',
  users: 'named users',
  tokens: 'expiring tokens in place of passwords',
  mqtt: 'MQTT clients',
}

/** Any number that the faults are not drawn from: a seed keeps its faults, whatever else is there. */
const apart = 0x5eed

export function drawExtras(seed: number): Extra[] {
  const random = new Random(seed ^ apart)
  return withNeeds(extras.filter(() => random.chance(0.5)))
}

/** Devices read topics, and tokens are for named users. */
const neededBy: Readonly<Partial<Record<Extra, Extra>>> = { topics: 'devices', users: 'tokens' }

export const withNeeds = (chosen: readonly Extra[]): Extra[] =>
  extras.filter((extra) => chosen.some((each) => each === extra || each === neededBy[extra]))
