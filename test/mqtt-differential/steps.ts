/**
 * The actions that clients can take in a test sequence. Expiries and delays are in seconds. A value of 600 never runs
 * out during a sequence, while 0 or 1 always does.
 */
import type { Version } from '../support/raw-mqtt.js'

export type QoS = 0 | 1 | 2
export const clients = [0, 1, 2] as const
export const long = 600

/** Only shared subscriptions match `s`. */
export type Topic = 't/a' | 't/b' | 's'
/** `overlong` is a shared subscription of 513 characters. */
export type Filter = 't/a' | 't/b' | 't/+' | 't/#' | 'shared' | 'overlong'

export interface Message {
  /** The message's number, unique in its sequence, and used as both payload and packet id. */
  readonly n: number
  readonly topic: Topic
  readonly qos: QoS
  readonly retain?: boolean
  readonly isEmpty?: boolean
  /** The message exceeds the Maximum Packet Size of any client that sets one. */
  readonly isLarge?: boolean
  readonly expiry?: number
  readonly hasProperties?: boolean
}

export interface Connect {
  readonly does: 'connect'
  readonly version: Version
  readonly server: number
  readonly clean?: boolean
  /** The Session Expiry Interval, in MQTT 5 only. */
  readonly expiry?: number
  readonly receiveMaximum?: number
  readonly limitsSize?: boolean
  readonly will?: Message
  readonly willDelay?: number
}

export interface Subscribe {
  readonly does: 'subscribe'
  readonly filter: Filter
  readonly qos: QoS
  readonly noLocal?: boolean
  readonly retainAsPublished?: boolean
  readonly retainHandling?: number
  readonly identifier?: number
}

export type Action =
  | Connect
  | Subscribe
  | { readonly does: 'unsubscribe'; readonly filter: Filter }
  /** At QoS 2, PUBREL follows at once unless `holds` is set. */
  | ({ readonly does: 'publish'; readonly holds?: boolean } & Message)
  /** Repeats the PUBLISH, or sends the PUBREL, of an unreleased QoS 2 message. */
  | ({ readonly does: 'resend' | 'release' } & Message)
  /**
   * Acknowledges received messages. `first` and `last` pick the oldest or newest unacknowledged message outside shared
   * subscriptions, `last` only if it has QoS 1. `messages` acknowledges every message, and `all` also answers every
   * PUBREL.
   */
  | { readonly does: 'acknowledge'; readonly which: 'first' | 'last' | 'messages' | 'all' }
  /** Sends DISCONNECT. With `isHasty`, the client then closes its socket without waiting for any reply. */
  | {
      readonly does: 'disconnect'
      readonly keepsWill?: boolean
      readonly expiry?: number
      readonly isHasty?: boolean
    }
  | { readonly does: 'drop' }

/** The actions that one client sends in a single socket write. */
export interface Step {
  readonly client: number
  readonly actions: readonly Action[]
}

export const expiryOf = ({ version, clean, expiry = 0 }: Connect): number =>
  version === 5 ? expiry : clean === true ? 0 : long

export const isClosing = ({ actions }: Step): boolean =>
  actions.some(({ does }) => does === 'disconnect' || does === 'drop')

export const isHasty = ({ actions }: Step): boolean =>
  actions.some((action) => action.does === 'disconnect' && action.isHasty === true)

/** Selects the unacknowledged messages that an `acknowledge` action answers. */
export function acknowledgedOf<Open extends { readonly qos: number; readonly isShared: boolean }>(
  which: Extract<Action, { does: 'acknowledge' }>['which'],
  open: readonly Open[],
): readonly Open[] {
  const unshared = open.filter(({ isShared }) => !isShared)
  if (which === 'first') return unshared.slice(0, 1)
  return which === 'last' ? unshared.slice(-1).filter(({ qos }) => qos === 1) : open
}

const onlyInVersion5 = [
  ...['expiry', 'hasProperties', 'receiveMaximum', 'limitsSize', 'willDelay', 'keepsWill'],
  ...['noLocal', 'retainAsPublished', 'retainHandling', 'identifier'],
]

export const without = <Fields extends object>(fields: Fields, names: readonly string[]): Fields => {
  const copy = { ...fields }
  for (const name of names) Reflect.deleteProperty(copy, name)
  return copy
}

/** Leaves out what a client cannot do in its state or version, so that any list of steps can be played. */
export function playable(steps: readonly Step[]): Step[] {
  const states = clients.map(
    (): { connect?: Connect; isLasting?: boolean; held: Map<number, 'new' | 'resent'> } => ({
      held: new Map(),
    }),
  )
  const allowed = (client: number, given: Action): Action[] => {
    const state = states[client]!
    const connect = given.does === 'connect' ? given : state.connect
    if (connect === undefined) return []
    let action = connect.version === 5 ? given : without(given, onlyInVersion5)
    if (action.does === 'connect') {
      if (action.clean === true || state.isLasting !== true) state.held.clear()
      state.connect = action
      state.isLasting = expiryOf(action) === long
    } else if (action.does === 'publish' && action.qos === 2 && action.holds === true)
      state.held.set(action.n, 'new')
    else if (action.does === 'resend' && state.held.get(action.n) !== 'new') return []
    else if (action.does === 'resend') state.held.set(action.n, 'resent')
    else if (action.does === 'release' && !state.held.delete(action.n)) return []
    else if (action.does === 'disconnect' && action.expiry !== undefined) {
      if (expiryOf(connect) === 0) action = without(action, ['expiry'])
      else state.isLasting = action.expiry === long
    }
    if (action.does === 'disconnect' || action.does === 'drop') delete state.connect
    return [action]
  }
  return steps
    .map(({ client, actions }) => ({ client, actions: actions.flatMap((each) => allowed(client, each)) }))
    .filter(({ actions }) => actions.length > 0)
}
