/**
 * The single entry point for clients' messages and wills: checks identity, size, ACLs and quotas, and hands them to
 * replication.
 */
import { anonymous, answerTopicOf, maxTopicBytes, refusal, whyNoTopic } from '@jwp/protocol'
import type { ActivityLines, MessageMeta, Refusal, RetainMark, TopicStretch } from '@jwp/protocol'
import { decodeProperties, encodeProperties, type StoredProperties } from '@jwp/protocol/internal'
import { equalInConstantTime } from '../../base/equal-in-constant-time.js'
import type { Shared } from '../../base/shared.js'
import type { ReplicationServices } from '../../replication/services.js'
import { isAllowedByLogin } from '../acl/access-rules.js'
import type { Permissions } from '../acl/permissions.js'
import { mayDirectReply } from '../acl/reply-rights.js'
import type { ClientOutput } from '../common/client-outbox.js'
import type { CommandOf, Message } from '../common/commands.js'
import { InvalidCommand, RefusedMessage, valid } from '../common/invalid-command.js'
import type { LossLedger } from '../common/loss-ledger.js'
import { deniedWillsTopic, type StoredMessage, type MessageCodec } from '../common/message-codec.js'
import type { ClientState, Member } from '../common/client-state.js'
import type { Streams } from '../delivery/streams.js'
import type { Groups } from '../groups/groups.js'
import { noWait, type PendingEntry } from '../mqtt-sessions/operation-batcher.js'
import type { WillRow } from '../mqtt-sessions/rows.js'
import type { Quotas } from '../quotas/quotas.js'
import { clearOutdated, type OutdatedNeeds } from '../retention/outdated-retained.js'
import { whyNotRetained } from '../retention/retained-quotas.js'
import type { Retained } from '../retention/retained.js'
import type { ReadFlow } from '../sessions/read-flow.js'
import type { Sessions } from '../sessions/sessions.js'
import type { Backpressure } from './backpressure.js'
import type { MessageNumbers } from './message-numbers.js'

type PublishingNeeds = Pick<Shared, 'options' | 'platform' | 'turnChanges'> &
  Pick<ReplicationServices, 'ownEntries' | 'wallClock'> &
  OutdatedNeeds & {
    readonly codec: Pick<
      MessageCodec,
      'buildBatch' | 'buildLarge' | 'buildRaw' | 'buildWithMeta' | 'conditional' | 'userOf' | 'whyTooLong'
    >
    readonly lossLedger: Pick<LossLedger, 'record'>
    readonly outbox: Pick<ClientOutput, 'sendToClient'>
    readonly permissions: Pick<Permissions, 'now'>
    readonly quotas: Pick<Quotas, 'retainedBytes' | 'retainedTopics'>
    readonly readFlow: Pick<ReadFlow, 'pause'>
    readonly retained: Pick<Retained, 'of' | 'ownerOf'>
    readonly sessions: Pick<Sessions, 'refuse'>
    readonly streams: Pick<Streams, 'isBlocked'>
    readonly backpressure: Pick<Backpressure, 'apply'>
    readonly groups: Pick<Groups, 'all'>
    readonly messageNumbers: Pick<MessageNumbers, 'isNew' | 'isNext' | 'take' | 'takeBatch' | 'withdraw'>
  }

type Author = Pick<Member, 'clientId' | 'rules' | 'username'>

const notPublishedText = 'the activity was not published'

export class Publishing {
  /** The number of messages and wills that were delivered but not retained, because the retained store was full. */
  unretained = 0

  constructor(private readonly needs: PublishingNeeds) {}

  /**
   * Publishes a message from a logged-in client.
   * @param id the sequence number, if the client numbers its messages. `Acknowledgements` then reports the commit.
   * @returns for an unnumbered message, the log entry whose commit the caller can wait for
   * @throws RefusedMessage, or InvalidCommand for a wrong sequence number
   */
  publish(client: ClientState, message: Message, id?: number): PendingEntry {
    const { messageNumbers, backpressure } = this.needs
    const stored = this.store(client.member!, message, this.#replyAddressOf(client, message, id))
    const isNumbered = isNumbering(client)
    let pending = noWait
    // Only new ids are checked, so that a resent message stays accepted.
    if (!isNumbered || messageNumbers.isNew(client.session!, required(id))) {
      const conditional =
        message.replaces === undefined ? undefined : this.#conditional(client, stored, message.replaces)
      const refused = this.#check(client.member, stored)
      if (refused !== undefined) throw refused
      if (isNumbered) messageNumbers.take(client.session!, id!, conditional ?? stored)
      else pending = this.#append(stored, message.meta)
    }
    backpressure.apply(client)
    return pending
  }

  /**
   * Like `publish`, for a client that does not retry: if the retained store is full, the message is delivered without
   * being retained.
   * @param onUnretained called with the reason. Pass undefined for a duplicate, which must not clear the topic's
   * retained message.
   * @throws RefusedMessage
   */
  publishEvenIfFull(
    client: ClientState,
    message: Message & { readonly topic: string },
    onUnretained: ((info: string) => void) | undefined,
  ): PendingEntry {
    try {
      return this.publish(client, message)
    } catch (error) {
      if (!(error instanceof RefusedMessage) || error.reason !== 'no-room' || !message.isRetained) throw error
      if (onUnretained !== undefined) this.#giveUpRetaining(message.topic)
      onUnretained?.(error.message.replace(`${notPublishedText}: `, ''))
      return this.publish(client, { ...message, isRetained: false })
    }
  }

  /**
   * Handles a publish command: checks any credentials that it repeats, and reports a refusal to the client as an event.
   * @throws InvalidCommand
   */
  receive(client: ClientState, command: CommandOf<'publish'>): void {
    if (client.member === undefined || !isSameUser(client.member, command))
      return this.needs.sessions.refuse(client, 'identity', whyNot(client), { kind: 'protocol' })
    try {
      this.publish(client, valid(command.message), command.id)
    } catch (error) {
      if (!(error instanceof RefusedMessage) || !client.features.acceptsRefusals) throw error
      this.#refuse(client, isNumbering(client) ? required(command.id) : undefined, error)
      this.needs.backpressure.apply(client)
    }
  }

  /**
   * The fast path of `publish`, for a batch. If it returns false, the caller must publish the messages one by one; any
   * that were already published are deduplicated by sequence number.
   */
  publishLines(client: ClientState, lines: ActivityLines): boolean {
    const { member, session } = client
    const { messageNumbers, ownEntries, permissions, codec, backpressure } = this.needs
    if (member === undefined || permissions.now.restricts('publish', member.rules)) return false
    if (codec.whyTooLong(member, lines.end) !== undefined) return false
    const topics = topicsOf(client, lines)
    if (topics === undefined) return false
    if (!isNumbering(client)) ownEntries.publishLines(codec.buildBatch(member, lines), topics)
    else if (!messageNumbers.isNext(session!, lines.firstId)) return false
    else if (!messageNumbers.takeBatch(session!, codec.buildBatch(member, lines), topics)) return false
    backpressure.apply(client)
    return true
  }

  /**
   * The client declares that it will send no message with this sequence number.
   * @throws InvalidCommand
   */
  withdraw(client: ClientState, id: number | undefined): void {
    if (!isNumbering(client)) throw new InvalidCommand('withdrawing an id needs the feature ack')
    this.needs.messageNumbers.withdraw(client.session!, required(id))
    this.needs.backpressure.apply(client)
  }

  /** Publishes an operator's message, bypassing the ACLs. @throws RefusedMessage */
  publishAsOperator(user: Pick<Member, 'username'>, message: Message): void {
    const stored = this.store({ ...user, secret: undefined, verifier: undefined }, message)
    const refused = this.#check(undefined, stored)
    if (refused !== undefined) throw refused
    this.#append(stored, undefined)
  }

  /**
   * Checks a will like a message, but claims no quota in the retained store yet.
   * @param onDenied if given, a will that only the cluster's ACLs deny is accepted, since `publishWill` checks those
   * again. Called with the reason.
   * @throws RefusedMessage
   */
  acceptWill(
    member: Member,
    message: Message & { readonly topic: string },
    delayMs: number,
    onDenied?: (info: string) => void,
  ): WillRow {
    const stored = this.store(member, message)
    const refused = this.#check(member, { ...stored, retain: undefined })
    if (refused !== undefined) {
      const info = refused.message.replace(`${notPublishedText}: `, '')
      if (onDenied === undefined || (member.rules?.length ?? 0) > 0)
        throw new RefusedMessage(info, refused.reason)
      onDenied(info)
    }
    const { topic } = message
    const { body, retain } = stored
    const { username, clientId = '' } = member
    const hasOwnRule = isAllowedByLogin(member, topic)
    // Truncating the id does not affect ACL checks, since an id of this length cannot match a topic level anyway.
    const author = { username, clientId: clientId.slice(0, maxTopicBytes + 1), hasOwnRule }
    return { topic, body: this.needs.platform.decodeUtf8(body), delayMs, ...(retain && { retain }), author }
  }

  /**
   * Rechecks and publishes a will, since the ACLs may have changed. If the retained store is full, the will is
   * delivered without being retained.
   */
  publishWill({ topic, retain, body, author }: WillRow): PendingEntry {
    const message = { topic, retain, body: this.needs.platform.encodeUtf8(body) }
    const rules = author?.hasOwnRule ? [{ may: 'publish', filter: topic, verdict: 'allow' } as const] : []
    const refused = this.#check(author && { ...author, rules }, message)
    if (refused?.reason === 'forbidden') message.topic = deniedWillsTopic
    else if (refused !== undefined) this.#giveUpRetaining(topic)
    return this.#append(refused === undefined ? message : { ...message, retain: undefined }, 'will')
  }

  /** The message as the log stores it, with `authenticated_user`. @throws RefusedMessage */
  store(member: Member, message: Message, replyAddress?: StoredProperties): StoredMessage {
    const { payload, topic, isRetained, isRaw = false } = message
    const { codec } = this.needs
    if (isRaw && topic === undefined) throw new RefusedMessage('a raw payload requires a topic', 'malformed')
    if (message.expirySeconds !== undefined && topic === undefined)
      throw new RefusedMessage('an expiry requires a topic', 'malformed')
    const tooLong = isRaw ? undefined : codec.whyTooLong(member, payload.length)
    if (tooLong !== undefined) throw new RefusedMessage(tooLong, 'malformed')
    const meta = this.#metaOf(member, message, replyAddress)
    const body = isRaw
      ? (codec.buildRaw(member, payload, meta ?? {}) ?? codec.buildLarge(member, payload, meta ?? {}))
      : codec.buildWithMeta(member, payload, meta)
    if (body === undefined)
      throw new RefusedMessage(`a payload of ${payload.length} bytes is too large to store`, 'malformed')
    return { body, topic, retain: isRetained ? retainMarkOf(payload) : undefined }
  }

  /** The MQTT 5 response topic and correlation data that let an MQTT responder answer a JWP client's request. */
  #replyAddressOf(client: ClientState, { timeoutMs }: Message, id?: number): StoredProperties | undefined {
    const { platform } = this.needs
    if (timeoutMs === undefined || id === undefined || !isNumbering(client)) return undefined
    return {
      responseTopic: answerTopicOf(client.session!.publisher, id),
      // The response topic already identifies the request. Set Correlation Data anyway, since many MQTT responders copy
      // it without checking that it exists.
      correlationData: platform.encodeUtf8(String(id)).toBase64(),
    }
  }

  #metaOf(
    member: Member,
    message: Message,
    replyAddress: StoredProperties | undefined,
  ): MessageMeta | undefined {
    const { groups, permissions, platform, options, wallClock } = this.needs
    const { properties, timeoutMs, expirySeconds } = message
    let { meta } = message
    if (expirySeconds !== undefined) {
      // Count the expiry from the time of receipt, since a healing partition can give the message a later timestamp.
      // Strict mode never changes timestamps, and its expiring messages serve as leases, which must not depend on this
      // server's wall clock.
      const received = options.strict === undefined && { received: Math.ceil(wallClock.hybridMs / 1_000) }
      meta = { ...meta, ttl: expirySeconds, ...received }
    }
    // Record whether the publisher may direct replies to its response topic, since only this server knows the login's
    // ACLs. MQTT requires the topic to be forwarded even if it is denied.
    const chosen =
      meta?.props === undefined ? undefined : decodeProperties(meta.props, platform).responseTopic
    if (chosen !== undefined) meta = { ...meta, mayReply: mayDirectReply(permissions.now, member, chosen) }
    if (properties !== undefined || replyAddress !== undefined) {
      const props = encodeProperties({ ...properties, ...replyAddress }, platform)
      meta = { ...meta, props, ...(replyAddress && { mayReply: true }) }
    }
    // Store the timeout only if a consumer group exists. Only groups read it, and a group's existence proves that every
    // server is new enough to know `meta`.
    return timeoutMs === undefined || groups.all.size === 0 ? meta : { ...meta, timeoutMs }
  }

  /**
   * Applies the current ACLs, and claims quota for a retained message.
   * @param author undefined for an operator, or for a will that an older server logged without an author
   */
  #check(author: Author | undefined, message: StoredMessage): RefusedMessage | undefined {
    const { permissions, codec } = this.needs
    const { topic, retain, body } = message
    if (author !== undefined && !permissions.now.allows(author, 'publish', topic)) {
      const what = topic === undefined ? 'without a topic' : `to ${JSON.stringify(topic)}`
      const isConfined = permissions.now.isOpenTo(undefined) && !permissions.now.isOpenTo(author.rules)
      const why = isConfined
        ? ': its login brings a list of permissions, so it gets only what a rule allows'
        : ''
      return notPublished(`${author.username} may not publish ${what}${why}`, 'forbidden')
    }
    if (retain !== 'keep') return undefined
    const whyNot = whyNotRetained(this.needs, author?.username ?? codec.userOf(body), message)
    return whyNot === undefined ? undefined : notPublished(whyNot, 'no-room')
  }

  /** @throws RefusedMessage */
  #conditional(client: ClientState, message: StoredMessage, replaces: number): StoredMessage {
    const { options, codec } = this.needs
    // Compare-and-set needs strict mode: in the available mode, it could succeed on both sides of a partition.
    if (options.strict === undefined) throw notPublished('ifLast needs a cluster in strict mode', 'malformed')
    if (message.retain === undefined || !isNumbering(client) || !client.features.wantsPositions)
      throw notPublished('ifLast needs retain, and the features ack and places', 'malformed')
    const conditional = codec.conditional(message, replaces)
    if (conditional === undefined) throw notPublished('it is too large to have a condition', 'malformed')
    return conditional
  }

  #giveUpRetaining(topic: string): void {
    this.unretained++
    this.needs.lossLedger.record({ kind: 'retained', cause: 'quota', count: 1, name: topic })
    clearOutdated(this.needs, topic)
  }

  /**
   * Queues a message for the log. A will or a QoS 2 message is preceded by a no-op entry, which starts a new batch,
   * because servers check only the first message of a batch for being one.
   *
   * It gets the no-op even if it would start a batch anyway. It changes the session table, and servers skip the work for
   * that in a turn that applies only messages.
   */
  #append(message: StoredMessage, meta: MessageMeta | 'will' | undefined): PendingEntry {
    const { ownEntries, turnChanges } = this.needs
    if (meta === 'will' || meta?.stamp !== undefined) {
      turnChanges.note()
      ownEntries.publish('barrier', new Uint8Array(0))
    }
    return { n: ownEntries.publishActivity(message) }
  }

  /**
   * Tells the client that its message was rejected. The sequence number stays unused, since only the client knows
   * whether it also sent the message to another server. Later messages wait until the client withdraws the number.
   * @throws InvalidCommand
   */
  #refuse(client: ClientState, id: number | undefined, { message: info, reason }: RefusedMessage): void {
    const { messageNumbers, outbox, streams, readFlow } = this.needs
    if (id !== undefined && !messageNumbers.isNew(client.session!, id)) return
    const about = id === undefined ? {} : { id }
    outbox.sendToClient(client.id, { type: 'message-rejected', ...about, reason, info })
    // Answers must not pile up for a client that does not read them.
    if (streams.isBlocked(client.id)) readFlow.pause(client, 'not-reading')
  }
}

const notPublished = (why: string, reason: RefusedMessage['reason']): RefusedMessage =>
  new RefusedMessage(`${notPublishedText}: ${why}`, reason)

/** Whether the client gives its messages sequence numbers. */
const isNumbering = ({ session, features }: ClientState): boolean =>
  session !== undefined && features.numbersMessages

/** An empty message clears the topic's retained message. */
const retainMarkOf = (members: Uint8Array): RetainMark => (members.length === 0 ? 'clear' : 'keep')

/** The topics of a batch of messages, or undefined if one is invalid. The slow path then reports the error. */
function topicsOf({ features }: ClientState, lines: ActivityLines): readonly TopicStretch[] | undefined {
  const isRefused = ({ topic }: TopicStretch): boolean =>
    topic !== undefined && (!features.usesTopics || whyNoTopic(topic) !== undefined)
  return lines.topics.some(isRefused) ? undefined : lines.topics
}

function required(id: number | undefined): number {
  if (id !== undefined) return id
  throw new InvalidCommand('with the feature ack, each message carries an id: 1, 2, 3…')
}

/** @throws InvalidCommand */
function isSameUser(member: Member, { username, secret }: CommandOf<'publish'>): boolean {
  if (username !== undefined && username !== member.username) return false
  if (member.username === anonymous) return true
  const password = valid(secret)
  return password === undefined || equalInConstantTime(password, member.secret ?? '')
}

function whyNot(client: ClientState): Refusal {
  if (client.member === undefined) return refusal('not-logged-in', 'log in before sending activities')
  return refusal(
    'bad-credentials',
    `the username and secret do not match the logged in user ${client.member.username}`,
  )
}
