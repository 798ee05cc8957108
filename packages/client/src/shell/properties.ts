/** Converts message properties between the public API and the wire. */
import {
  decodeProperties,
  whyNoProperties,
  type MessageProperties as WireProperties,
} from '@jwp/protocol/internal'
import { BadOption } from './errors.js'
import { decodeUtf8 } from './utf8.js'

/** The properties of a message, which MQTT 5 clients read and set too. */
export interface MessageProperties {
  /** Describes the payload, usually as a MIME type. JWP does not interpret it. */
  readonly contentType?: string | undefined
  /** Application headers. A name that occurs several times has an array of its values, in order. */
  readonly userProperties?: Readonly<Record<string, string | readonly string[]>> | undefined
}

export interface ReplyTo {
  /** The Response Topic. An MQTT requester chooses it freely, so answer with `respond`, which checks `access`. */
  readonly topic: string
  /** The Correlation Data, in base64. */
  readonly correlationData?: string
  /** Whether the ACLs let the requester direct a reply there. It is `unchecked` in messages that JWP 0.1 stored. */
  readonly access: 'allowed' | 'denied' | 'unchecked'
}

/** Returns a copy, or undefined if there are no properties. @throws BadOption */
export function wirePropertiesOf(
  { contentType, userProperties }: MessageProperties,
  correlationData: string | undefined,
): WireProperties | undefined {
  const pairs =
    userProperties &&
    Object.entries(userProperties).flatMap(([name, values]) =>
      [values].flat().map((value) => [name, value] as const),
    )
  if (contentType === undefined && correlationData === undefined && !pairs?.length) return undefined
  const properties = { contentType, userProperties: pairs, correlationData }
  const whyNot = whyNoProperties(properties)
  if (whyNot !== undefined) throw new BadOption(whyNot)
  return properties
}

export function receivedProperties(
  props: string,
  mayReply: boolean | undefined,
): MessageProperties & { readonly replyTo?: ReplyTo } {
  const {
    contentType,
    userProperties,
    responseTopic: topic,
    correlationData,
  } = decodeProperties(props, { decodeUtf8 })
  const access = mayReply === undefined ? 'unchecked' : mayReply ? 'allowed' : 'denied'
  return {
    ...(contentType !== undefined && { contentType }),
    ...(userProperties && { userProperties: groupByName(userProperties) }),
    ...(topic !== undefined && {
      replyTo: { topic, ...(correlationData !== undefined && { correlationData }), access },
    }),
  }
}

function groupByName(pairs: readonly (readonly [string, string])[]): Record<string, string | string[]> {
  const groups = new Map<string, string | string[]>()
  for (const [name, value] of pairs) {
    const earlier = groups.get(name)
    if (Array.isArray(earlier)) earlier.push(value)
    else groups.set(name, earlier === undefined ? value : [earlier, value])
  }
  return Object.fromEntries(groups)
}
