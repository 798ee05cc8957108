/** An MQTT client of a run, as plain data. */
export interface MqttClientPlan {
  /** The name, which is also the client id and the host. */
  readonly name: string
  /** The client connects to the first of these servers, and reconnects to any. */
  readonly servers: readonly string[]
  readonly startAtMs: number
  readonly version: 4 | 5
  readonly subscriptions: readonly {
    readonly filter: string
    readonly qos: 0 | 1 | 2
    readonly retainAsPublished?: boolean
  }[]
  /** At this interval and on each CONNACK, the client replaces its filters with equivalent ones. Default: never. */
  readonly switchesEveryMs?: number
  /** What the client publishes. If absent, it only subscribes. */
  readonly publishes?: {
    readonly topic: string
    readonly everyMs: number
    /** The QoS levels, from which each message picks one at random. */
    readonly qos: readonly (1 | 2)[]
    /** The payload of every message, so that only packet ids tell them apart. Default: each has its own. */
    readonly text?: string
    /** Whether the messages are retained. Default false. */
    readonly retains?: boolean
  }
  /** The interval of additional QoS 0 messages to the same topic. Default: none are sent. */
  readonly readingEveryMs?: number
  /** The packet on which a QoS 2 message is handed to the application. */
  readonly deliversOn: 'publish' | 'pubrel'
  /** Each PUBACK takes a random time up to this, so they leave out of order. Default: at once. */
  readonly acknowledgesWithinMs?: number
  /** The client never acknowledges retained messages, nor the first other QoS 1 message. Default false. */
  readonly withholds?: boolean
  /** The number of `state/` topics on which the client retains a message before it subscribes to them. Default 0. */
  readonly retainedTopics?: number
  /** The interval at which the client alternately unsubscribes and resubscribes. Default: never. */
  readonly togglesEveryMs?: number
  /** The interval at which the client pipelines changes of subscriptions and messages. Default: never. */
  readonly probesEveryMs?: number
  readonly receiveMaximum?: number
  /** The delay of the client's will, which goes to `willTopic`. If absent, it has no will. */
  readonly willDelaySeconds?: number
  /** Default: `wills/NAME`. */
  readonly willTopic?: string
  /** The payload of every connection's will. Default: each has its own. */
  readonly willText?: string
  /** Each connection has a clean session, into which the client resends its messages. Default false. */
  readonly isClean?: boolean
  /** The client does not resend unacknowledged messages. Only with `isClean`. Default false. */
  readonly givesUp?: boolean
  /** Each connection has a new client id. Only with `isClean`. Default false. */
  readonly changesId?: boolean
}
