/**
 * MQTT packets as the core sees them. The shell's codec validates their syntax and resolves topic aliases. Reason codes
 * are those of version 5, which the codec maps or omits for 3.1.1.
 */
import { utf8Length } from '@jwp/protocol'
import type { SubscriptionOptions } from '../../broker/services.js'

export type QoS = 0 | 1 | 2

export interface ApplicationMessage {
  readonly topic: string
  readonly payload: Uint8Array
  readonly qos: QoS
  readonly retain: boolean
  /** The encoded properties that are forwarded unchanged: all but topic alias, expiry and subscription identifiers. */
  readonly properties?: Uint8Array | undefined
  readonly expirySeconds?: number | undefined
}

export interface Connect {
  readonly type: 'connect'
  /** 3 is MQTT 3.1, and 4 is 3.1.1. */
  readonly version: 3 | 4 | 5
  readonly clientId: string
  readonly cleanStart: boolean
  /** In 3.1.1, Infinity without the clean-session flag. */
  readonly sessionExpirySeconds: number
  readonly keepAliveSeconds: number
  readonly username?: string | undefined
  readonly password?: string | undefined
  readonly will?: (ApplicationMessage & { readonly delaySeconds: number }) | undefined
  readonly receiveMaximum?: number | undefined
  readonly maximumPacketSize?: number | undefined
  readonly hasAuthenticationMethod?: boolean
  /** The client is a bridge. Before version 5, the codec sets No Local and Retain As Published on its subscriptions. */
  readonly isBridge?: boolean
}

export interface Acknowledgement {
  readonly type: 'puback' | 'pubrec' | 'pubrel' | 'pubcomp'
  readonly id: number
  /** Absent: success. */
  readonly reason?: number
}

export type ClientPacket =
  | Connect
  | Acknowledgement
  /** `id` is 0 at QoS 0. */
  | ({ readonly type: 'publish'; readonly id: number; readonly dup?: boolean } & ApplicationMessage)
  | {
      readonly type: 'subscribe'
      readonly id: number
      readonly subscriptions: readonly (SubscriptionOptions & {
        readonly filter: string
        /** Send retained messages 0: always, 1: for a new subscription, 2: never. */
        readonly retainHandling: number
      })[]
    }
  | { readonly type: 'unsubscribe'; readonly id: number; readonly filters: readonly string[] }
  | { readonly type: 'pingreq' }
  | {
      readonly type: 'disconnect'
      readonly reason: number
      readonly sessionExpirySeconds?: number | undefined
    }
  /** Input that the codec rejects. Nothing follows it. */
  | { readonly type: 'violation'; readonly reason: number; readonly info: string }

export type OutgoingPublish = ApplicationMessage & {
  readonly type: 'publish'
  readonly id: number
  readonly dup: boolean
  readonly subscriptionIds: readonly number[]
}

export type ServerPacket =
  | {
      /** The codec adds its own limits: packet size and topic aliases. */
      readonly type: 'connack'
      readonly reason: number
      readonly info?: string
      readonly sessionPresent?: boolean
      readonly assignedClientId?: string | undefined
      readonly sessionExpirySeconds?: number | undefined
      readonly receiveMaximum?: number
      /** Server Keep Alive, which overrides the client's interval. */
      readonly keepAliveSeconds?: number | undefined
    }
  | Acknowledgement
  | OutgoingPublish
  | { readonly type: 'suback' | 'unsuback'; readonly id: number; readonly reasons: readonly number[] }
  | { readonly type: 'pingresp' }
  /** A DISCONNECT from the server, which MQTT 3.1.1 clients are not sent. */
  | { readonly type: 'disconnect'; readonly reason: number; readonly info?: string }

export const reasons = {
  success: 0x00,
  noSubscriptionExisted: 0x11,
  unspecified: 0x80,
  malformed: 0x81,
  protocolError: 0x82,
  unsupportedVersion: 0x84,
  badClientId: 0x85,
  badCredentials: 0x86,
  notAuthorized: 0x87,
  unavailable: 0x88,
  banned: 0x8a,
  shuttingDown: 0x8b,
  badAuthenticationMethod: 0x8c,
  keepAliveTimeout: 0x8d,
  takenOver: 0x8e,
  badFilter: 0x8f,
  badTopic: 0x90,
  receiveMaximumExceeded: 0x93,
  badTopicAlias: 0x94,
  tooLarge: 0x95,
  quotaExceeded: 0x97,
  administrativeAction: 0x98,
} as const

export const varintLength = (value: number): number =>
  value < 128 ? 1 : value < 16_384 ? 2 : value < 2_097_152 ? 3 : 4

export function propertiesLength({ properties, expirySeconds, subscriptionIds }: OutgoingPublish): number {
  let length = (properties?.length ?? 0) + (expirySeconds === undefined ? 0 : 5)
  for (const id of subscriptionIds) length += 1 + varintLength(id)
  return length
}

/** The size of this packet in version 5. */
export function publishLength(packet: OutgoingPublish): number {
  const { topic, payload, qos } = packet
  const propertyBytes = propertiesLength(packet)
  const rest =
    2 + utf8Length(topic) + (qos > 0 ? 2 : 0) + varintLength(propertyBytes) + propertyBytes + payload.length
  return 1 + varintLength(rest) + rest
}
