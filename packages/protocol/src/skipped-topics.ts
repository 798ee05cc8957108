/** The topics of the messages that a `skip` entry stands for. */
import { maxTopicBytes } from './limits.js'
import { list, pair, record, text, type Check } from './shape.js'

export interface TopicNames {
  /** Topics, or filters that each stand for many. The empty string stands for broadcasts. */
  readonly filters: readonly string[]
  /** Inclusive alphabetical ranges of topics. */
  readonly ranges: readonly (readonly [low: string, high: string])[]
}

export interface SkippedTopicList {
  /** The topics with messages that an MQTT session must get: those above QoS 0. */
  readonly reliable: TopicNames
  readonly others: TopicNames
}

const maxNames = 65_536
const topic = text(maxTopicBytes)
const names = record({ filters: list(topic, maxNames), ranges: list(pair(topic, topic), maxNames) })

export const skippedTopicListShape: Check<SkippedTopicList> = record({ reliable: names, others: names })
