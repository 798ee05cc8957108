/** The inputs that a protocol adapter decodes. */
import type { ActivityLines, ClientId, ClientLine } from '@jwp/protocol'
import type { ClientOpening } from '../broker/common/client-state.js'
import type { ClientPacket } from './mqtt/packets.js'

export type ClientInput =
  /** A client has connected. The `write-utf` dialect sends numbers as strings. */
  | (ClientOpening & {
      readonly type: 'client-opened'
      readonly dialect: 'lines' | 'write-utf' | 'mqtt'
      /** The client only publishes: it receives no messages, and its user does not count as online. */
      readonly isVisitor?: boolean
      /** The client cannot follow a redirect, so load balancing never moves it. */
      readonly isPinned?: boolean
    })
  /**
   * One command from a client, as parsed by `readClientLine`. For a publish (ACTIVITY_MESSAGE) whose payload is given
   * only as a parsed `value`, the core serialises it.
   */
  | ({ readonly type: 'client-line'; readonly client: ClientId } & ClientLine)
  /** All complete packets of one read. `aliasBytes`: the heap that the client's topic aliases take after them. */
  | {
      readonly type: 'mqtt-packets'
      readonly client: ClientId
      readonly packets: readonly ClientPacket[]
      readonly aliasBytes?: number
    }
  /** The client has closed its socket, but some of its packets still wait in the shell. */
  | { readonly type: 'mqtt-ending'; readonly client: ClientId }
  /** The shell has dropped `count` messages that it had read from a connection before the core closed it. */
  | { readonly type: 'mqtt-dropped'; readonly clientId: string; readonly count: number }
  /** The answer to `mqtt-sample`: payloads by topic. */
  | { readonly type: 'mqtt-sampled'; readonly sample: ReadonlyMap<string, string> }
  /** A batch of publishes from `readActivityLines`, equivalent to one `client-line` input for each. */
  | { readonly type: 'client-activities'; readonly client: ClientId; readonly lines: ActivityLines }

export type ClientInputOf<Type extends ClientInput['type']> = Extract<ClientInput, { type: Type }>
