/** An MQTT client of a run, as plain data. */
export interface MqttClientPlan {
  /** Also its client id and host. */
  readonly name: string
  /** It begins at the first, and reconnects to any. */
  readonly servers: readonly string[]
  readonly startAtMs: number
  readonly version: 4 | 5
  readonly subscriptions: readonly {
    readonly filter: string
    readonly qos: 0 | 1 | 2
    readonly retainAsPublished?: boolean
  }[]
  /** This often, and on each CONNACK, it replaces its filters with others that match the same. Default: never. */
  readonly switchesEveryMs?: number
  /** Absent: it only listens. */
  readonly publishes?: {
    readonly topic: string
    readonly everyMs: number
    /** Each message takes one at random. */
    readonly qos: readonly (1 | 2)[]
    /** The payload of every message, so that only packet ids tell them apart. Default: each has its own. */
    readonly text?: string
    /** Default false. */
    readonly retains?: boolean
  }
  /** It also publishes a QoS 0 reading to the same topic this often. Default: never. */
  readonly readingEveryMs?: number
  /** When its program gets a QoS 2 message. */
  readonly deliversOn: 'publish' | 'pubrel'
  /** Each PUBACK takes a random time up to this, so they leave out of order. Default: at once. */
  readonly acknowledgesWithinMs?: number
  /** It never acknowledges retained messages, nor the first other message at QoS 1. Default false. */
  readonly withholds?: boolean
  /** Before it subscribes, it retains a message on so many topics under `state/`, which it then gets. Default: none. */
  readonly retainedTopics?: number
  /** This often, it unsubscribes from its filters or subscribes again, in turn. Default: never. */
  readonly togglesEveryMs?: number
  readonly receiveMaximum?: number
  /** Absent: it has no will. Wills go to `wills/NAME`. */
  readonly willDelaySeconds?: number
}
