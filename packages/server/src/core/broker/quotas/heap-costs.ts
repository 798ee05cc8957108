/**
 * The heap that each thing takes, in bytes, as quotas count it. `npm run bench -- quotas` compares these estimates with
 * the real heap. Payloads are outside the heap, unless they are counted here.
 */
import type { Member } from '../common/client-state.js'

/** V8 stores a string with one byte per character if it can. */
export const textBytes = (text: string): number => (/[^\x00-\xff]/.test(text) ? 2 : 1) * text.length

export const heapCosts = {
  connection: 7_000,
  /** The additional cost of an MQTT connection, for its parser and queues. */
  mqttConnection: 5_500,
  /** What a connection keeps of its login. */
  login: ({
    secret = '',
    clientId = '',
    rules = [],
  }: Pick<Member, 'clientId' | 'rules' | 'secret'>): number =>
    rules.reduce(
      (sum, { filter }) => sum + 250 + 2 * textBytes(filter),
      textBytes(secret) + textBytes(clientId),
    ),
  /** Node keeps HTTP headers twice: as a list and as an object. */
  httpHead: (url: string, rawHeaders: readonly string[]): number =>
    rawHeaders.reduce((sum, text) => sum + 40 + 2 * text.length, 2 * url.length),
  topicAlias: (topic: string): number => 60 + textBytes(topic),
  /** One subscription filter of a connected client. */
  filter: (filter: string): number => 700 + 3 * textBytes(filter),
  /** A queued request for a replay or a page of history. */
  request: (filters: readonly string[]): number =>
    filters.reduce((sum, filter) => sum + 50 + textBytes(filter), 600),
  /**
   * The overhead of a message that is buffered after a gap in sequence numbers, or queued for an MQTT client. Its
   * payload is charged in addition.
   */
  waitingMessage: 400,
  /** The retained messages that one subscription of an MQTT client waits for. */
  waitingRetained: (count: number): number => (count === 0 ? 0 : 200 + 8 * count),

  mqttSession: (username: string, clientId: string): number =>
    900 + textBytes(username) + textBytes(clientId),
  mqttSubscription: (filter: string): number => 320 + textBytes(filter),
  mqttFormerSubscription: (filter: string): number => 400 + 2 * textBytes(filter),
  mqttWill: ({ topic, body }: Readonly<Record<'topic' | 'body', string>>): number =>
    400 + textBytes(topic) + 2 * textBytes(body),
  mqttReceipt: 280,
  openPacketId: 32,
  /** One in-flight or unsent message that an MQTT session's stored delivery progress lists. */
  mqttAssignment: (retainedTopic = ''): number => 100 + textBytes(retainedTopic),

  retainedTopic: (topic: string): number => 600 + 2 * textBytes(topic),
  user: 700,
  publisher: 450,
  device: (recipient: string): number => 600 + 2 * textBytes(recipient),
  durableFilter: (filter: string): number => 130 + textBytes(filter),

  groupMember: (rules: readonly { readonly filter: string }[] = []): number =>
    rules.reduce((sum, { filter }) => sum + 80 + textBytes(filter), 600),
  groupLease: 450,
  groupJob: 100,

  /** The state that a room member's server keeps for it, besides the retained message that represents the member. */
  roomMember: (topic: string, body: Uint8Array | undefined): number =>
    500 + textBytes(topic) + (body?.length ?? 0),

  /** Assumes two bytes per character, which is cheaper than inspecting the topic. */
  loggedTopic: (topic: string): number => 200 + 2 * topic.length,
  historyTopic: (topic: string): number => 600 + 2 * textBytes(topic),
} as const
