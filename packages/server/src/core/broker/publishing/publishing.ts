/** Checks a message and its publisher, adds `authenticated_user`, and hands it to replication. */
import {
  anonymous,
  refusal,
  whyNoTopic,
  type ActivityLines,
  type Refusal,
  type RetainMark,
  type TopicStretch,
} from '@jwp/protocol'
import { equalInConstantTime } from '../../equal-in-constant-time.js'
import type { Outbox } from '../../outbox.js'
import type { OwnEntries } from '../../replication/log/own-entries.js'
import type { CommandOf } from '../commands.js'
import type { Streams } from '../delivery/streams.js'
import { InvalidCommand, RefusedMessage, valid } from '../invalid-command.js'
import type { MessageCodec, StoredMessage } from '../message-codec.js'
import type { ClientState, Member } from '../sessions/client-state.js'
import type { ReadFlow } from '../sessions/read-flow.js'
import type { Sessions } from '../sessions/sessions.js'
import type { Backpressure } from './backpressure.js'
import type { MessageChecks } from './message-checks.js'
import type { MessageNumbers } from './message-numbers.js'

export interface PublishingNeeds {
  readonly outbox: Pick<Outbox, 'refused' | 'sendToClient'>
  readonly sessions: Pick<Sessions, 'close'>
  readonly ownEntries: Pick<OwnEntries, 'publishActivity' | 'publishLines'>
  readonly readFlow: Pick<ReadFlow, 'pause'>
  readonly backpressure: Pick<Backpressure, 'apply'>
  readonly numbers: Pick<MessageNumbers, 'isNew' | 'isNext' | 'take' | 'takeBatch' | 'withdraw'>
  readonly codec: Pick<MessageCodec, 'build' | 'buildRaw' | 'buildBatch' | 'whyTooLong'>
  readonly streams: Pick<Streams, 'isBlocked'>
  readonly messageChecks: Pick<MessageChecks, 'areNeededFor' | 'mustBeAllowed'>
}

export class Publishing {
  readonly #needs: PublishingNeeds

  constructor(needs: PublishingNeeds) {
    this.#needs = needs
  }

  /** @throws InvalidCommand */
  publish(client: ClientState, command: CommandOf<'publish'>): void {
    const { outbox, sessions, messageChecks, ownEntries, backpressure } = this.#needs
    const { member } = client
    if (member === undefined || !isSameUser(member, command)) {
      outbox.sendToClient(client.id, { command: 'AUTHENTICATION_FAIL', ...whyNot(client) })
      outbox.refused(client, { kind: 'protocol', ...whyNot(client) })
      return sessions.close(client)
    }
    try {
      const message = this.finish(member, command)
      if (isNumbering(client)) this.#publishNumbered(client, required(command.id), message)
      else {
        messageChecks.mustBeAllowed(member, message)
        ownEntries.publishActivity(message)
      }
    } catch (error) {
      if (!(error instanceof RefusedMessage) || !client.features.acceptsRefusals) throw error
      this.#refuse(client, isNumbering(client) ? required(command.id) : undefined, error)
    }
    backpressure.apply(client)
  }

  /** The message as the log stores it. @throws InvalidCommand */
  finish(member: Member, { message }: CommandOf<'publish'>): StoredMessage {
    const { payload, topic, isRetained, isRaw = false } = valid(message)
    const body = isRaw ? this.#rawBodyOf(member, payload, topic) : this.#bodyOf(member, payload)
    return { body, topic, retain: isRetained ? retainMarkOf(payload) : undefined }
  }

  #bodyOf(member: Member, payload: Uint8Array): Uint8Array {
    const { codec } = this.#needs
    const tooLong = codec.whyTooLong(member, payload.length)
    if (tooLong !== undefined) throw new RefusedMessage(tooLong, 'malformed')
    return codec.build(member, payload)
  }

  #rawBodyOf(member: Member, payload: Uint8Array, topic: string | undefined): Uint8Array {
    if (topic === undefined) throw new RefusedMessage('a raw payload requires a topic', 'malformed')
    const body = this.#needs.codec.buildRaw(member, payload, {})
    if (body === undefined) throw new RefusedMessage('the payload is too large to store', 'malformed')
    return body
  }

  /**
   * A rejected message's id stays open, since only the client knows whether it also sent it elsewhere. Later messages
   * wait until the client withdraws the id.
   * @throws InvalidCommand
   */
  #refuse(client: ClientState, id: number | undefined, { message: info, reason }: RefusedMessage): void {
    const { numbers, outbox, streams, readFlow } = this.#needs
    if (id !== undefined && !numbers.isNew(client.session!, id)) return
    const about = id === undefined ? {} : { id }
    outbox.sendToClient(client.id, { command: 'NOT_PUBLISHED', ...about, reason, info })
    // Answers must not pile up for a client that does not read them.
    if (streams.isBlocked(client.id)) readFlow.pause(client, 'not-reading')
  }

  /**
   * WITHDRAW: the client gives up this id.
   * @throws InvalidCommand
   */
  withdraw(client: ClientState, id: number | undefined): void {
    if (!isNumbering(client)) throw new InvalidCommand('WITHDRAW needs the feature ack')
    this.#needs.numbers.withdraw(client.session!, required(id))
    this.#needs.backpressure.apply(client)
  }

  /**
   * Batch form of `publish`. False: the lines must be handled one by one; any already published are deduplicated by id.
   */
  publishLines(client: ClientState, lines: ActivityLines): boolean {
    const { member, session } = client
    const { numbers, ownEntries, messageChecks, codec, backpressure } = this.#needs
    if (member === undefined || messageChecks.areNeededFor(member)) return false
    if (codec.whyTooLong(member, lines.end) !== undefined) return false
    const topics = topicsOf(client, lines)
    if (topics === undefined) return false
    if (!isNumbering(client)) ownEntries.publishLines(codec.buildBatch(member, lines), topics)
    else if (!numbers.isNext(session!, lines.firstId)) return false
    else if (!numbers.takeBatch(session!, codec.buildBatch(member, lines), topics)) return false
    backpressure.apply(client)
    return true
  }

  #publishNumbered(client: ClientState, id: number, message: StoredMessage): void {
    const { numbers, messageChecks } = this.#needs
    if (!numbers.isNew(client.session!, id)) return
    // Checked only for new ids, so that a resent message stays accepted.
    messageChecks.mustBeAllowed(client.member!, message)
    numbers.take(client.session!, id, message)
  }
}

/** Whether the client gives its messages sequence numbers. */
const isNumbering = ({ session, features }: ClientState): boolean =>
  session !== undefined && features.numbersMessages

/** An empty message clears the topic's retained message. */
const retainMarkOf = (members: Uint8Array): RetainMark => (members.length === 0 ? 'clear' : 'keep')

/** Undefined if a topic is invalid; the slow path reports it. */
function topicsOf({ features }: ClientState, lines: ActivityLines): readonly TopicStretch[] | undefined {
  const { topics, spans } = lines
  // Without the feature, `topic` is ignored like any unknown field.
  if (!features.usesTopics) return [{ topic: undefined, end: spans.length / 2 }]
  return topics.some(({ topic }) => topic !== undefined && whyNoTopic(topic) !== undefined)
    ? undefined
    : topics
}

function required(id: number | undefined): number {
  if (id !== undefined) return id
  throw new InvalidCommand('with the feature ack, each ACTIVITY_MESSAGE carries an id: 1, 2, 3…')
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
