/** A client's subscriptions and delivery state, connected or not, in one form for all protocols. Made on demand. */
import type { LogIndex } from '@jwp/protocol'
import type { MqttReport, SubscriptionReport } from '@jwp/protocol/internal'

/** The messages of one filter in (`after`, `upTo`]. */
export interface FilterRange {
  /** `$broadcast` stands for messages without a topic. */
  readonly filter: string
  readonly after: LogIndex
  readonly upTo: LogIndex
  /** Covers only messages that are kept for an offline MQTT session: above QoS 0, and not expired. */
  readonly isReliableOnly?: boolean
}

export interface ClientView {
  readonly subscriptions: readonly SubscriptionReport[]
  /**
   * Added to the number of messages in `unsent` to give the client's lag. It can be negative, to discount messages in
   * those ranges that the client has already acknowledged.
   */
  readonly queued: number
  readonly unsent: readonly FilterRange[]
  /** The client's in-flight count is this number plus the messages in `unconfirmed`. */
  readonly inFlight: number
  readonly unconfirmed?: readonly FilterRange[]
  readonly window?: number | undefined
  readonly isWindowFull?: boolean
  /** The user's quota is limiting the client's queued and in-flight messages. */
  readonly isOverQuota?: boolean
  readonly mqtt?: MqttReport
  readonly will?:
    | {
        readonly topic: string
        readonly body: string
        readonly retain?: string | undefined
        readonly delayMs: number
      }
    | undefined
}

/** Builds the report for an MQTT subscription, whose name may be `$share/NAME/FILTER`. */
export function mqttSubscriptionOf(
  name: string,
  { qos, noLocal }: { readonly qos: number; readonly noLocal?: boolean | undefined },
  isPersistent: boolean,
): SubscriptionReport {
  const [, group, filter = name] = /^\$share\/([^/]*)\/(.*)$/s.exec(name) ?? []
  return { filter, qos, isDurable: isPersistent && qos > 0, group, noLocal: noLocal === true || undefined }
}
