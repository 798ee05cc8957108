/** ACTIVITY_MESSAGE: its sender is checked, `authenticated_user` is set, and from here on the activity is bytes. */
import {
  anonymous,
  endingFor,
  finishLine,
  finishLines,
  readClientLine,
  whyNoTopic,
  whyTooLong,
  refusal,
  type Activity,
  type ActivityLines,
  type Platform,
  type RetainMark,
  type TopicStretch,
  type Refusal,
} from '@jwp/protocol'
import { equalInConstantTime } from '../../equal-in-constant-time.js'
import type { ClientState, FinishedMessage, Member } from '../sessions/client-state.js'
import {
  activityOf,
  idOf,
  retainOf,
  secretOf,
  topicOf,
  type Fields,
} from '../../protocols/json-lines/command-shapes.js'
import { InvalidCommand, RefusedMessage } from '../invalid-command.js'
import type { Outbox } from '../../outbox.js'
import type { MessageChecks } from './message-checks.js'
import type { MessageNumbers } from './message-numbers.js'
import type { Sessions } from '../sessions/sessions.js'
import type { OwnEntries } from '../../replication/log/own-entries.js'
import type { OutboundQueue } from '../../replication/log/outbound-queue.js'
import type { ReadFlow } from '../sessions/read-flow.js'
import type { Persistence } from '../../replication/storage/persistence.js'
import type { Log } from '../../replication/log/log.js'
import type { Capacity } from '../placement/capacity.js'
import type { Decisions } from '../sessions/decisions.js'
import type { Streams } from '../delivery/streams.js'
import type { PresenceTracker } from '../presence/presence-tracker.js'
import type { Commit } from '../../replication/log/commit.js'
import type { ServerOptions } from '../../options.js'

export interface PublishingNeeds {
  readonly outbox: Pick<Outbox, 'sendToClient'>
  readonly sessions: Pick<Sessions, 'close'>
  readonly ownEntries: Pick<OwnEntries, 'publishActivity' | 'publishLines'>
  readonly queue: Pick<OutboundQueue, 'bytes' | 'size'>
  readonly readFlow: Pick<ReadFlow, 'countOf' | 'pause' | 'resumeAll'>
  readonly persistence: Pick<Persistence, 'isBehind'>
  readonly log: Pick<Log, 'bytes'>
  readonly numbers: Pick<MessageNumbers, 'isNew' | 'take' | 'takeLines' | 'withdraw'>
  readonly platform: Platform
  readonly capacity: Pick<Capacity, 'ask'>
  readonly decisions: Pick<Decisions, 'end' | 'nextLines'>
  readonly streams: Pick<Streams, 'isBlocked' | 'join'>
  readonly tracker: Pick<PresenceTracker, 'arrive'>
  readonly commit: Pick<Commit, 'applied'>
  readonly messageChecks: Pick<MessageChecks, 'areNeededFor' | 'mustBeAllowed'>
  readonly options: Pick<ServerOptions, 'limits'>
}

/** Above this the network is slower than its publishers: we stop reading their sockets until half of it has left. */
export const queueLimitEntries = 16_384
const queueLimitBytes = 33_554_432

/**
 * The log may grow to this many times the retention, and by this many bytes, while some server has not got it yet. Beyond
 * that the publishers are slowed to what that server takes in.
 */
const heldUpFactor = 2
const heldUpBytes = 33_554_432

export class Publishing {
  readonly #needs: PublishingNeeds
  /** The end of each member's lines. */
  readonly #endings = new WeakMap<Member, Uint8Array>()

  constructor(needs: PublishingNeeds) {
    this.#needs = needs
  }

  /** @throws InvalidCommand */
  publish(client: ClientState, fields: Fields, activity: Uint8Array | undefined): void {
    if (client.member === undefined && isRegisteredPair(client, fields))
      return this.#loginByMessage(client, client.registered!, fields, activity)
    this.#publishAsMember(client, fields, activity)
  }

  /** @throws InvalidCommand */
  #publishAsMember(client: ClientState, fields: Fields, activity: Uint8Array | undefined): void {
    if (client.member === undefined || !this.#isSameUser(client, fields)) {
      this.#needs.outbox.sendToClient(client.id, { command: 'AUTHENTICATION_FAIL', ...whyNot(client) })
      this.#needs.sessions.close(client)
      return
    }
    try {
      this.#publishOne(client, client.member, fields, activity)
    } catch (error) {
      if (!(error instanceof RefusedMessage) || !client.features.has('refusals')) throw error
      this.#refuse(client, fields, error)
    }
    this.#slowDown(client)
  }

  /** @throws InvalidCommand */
  #publishOne(client: ClientState, member: Member, fields: Fields, activity: Uint8Array | undefined): void {
    // Without the feature it is a field that we do not know.
    const topic = client.features.has('topics') ? topicOf(fields) : undefined
    const isRetained = client.features.has('topics') && retainOf(fields)
    const members = this.#membersOf(member, fields, activity)
    const message = {
      line: this.#lineOf(member, members),
      topic,
      retain: isRetained ? retainMarkOf(members) : undefined,
    }
    if (isNumbering(client)) this.#publishNumbered(client, idOf(fields), message)
    else {
      this.#needs.messageChecks.mustBeAllowed(member, message)
      this.#needs.ownEntries.publishActivity(message)
    }
  }

  /**
   * The number of a refused message stays open: only the client knows whether it has sent it elsewhere, too. It gives
   * the number back (`withdraw`), and what comes after it waits until then.
   * @throws InvalidCommand
   */
  #refuse(client: ClientState, fields: Fields, { message: info, reason }: RefusedMessage): void {
    const { numbers, outbox, streams, readFlow } = this.#needs
    const id = isNumbering(client) ? idOf(fields) : undefined
    if (id !== undefined && !numbers.isNew(client.session!, id)) return
    const about = id === undefined ? {} : { id }
    outbox.sendToClient(client.id, { command: 'NOT_PUBLISHED', ...about, reason, info })
    // It does not read its answers: they must not pile up here.
    if (streams.isBlocked(client.id)) readFlow.pause(client, 'not-reading')
  }

  /** WITHDRAW: no message will come under this number. @throws InvalidCommand */
  withdraw(client: ClientState, fields: Fields): void {
    if (!isNumbering(client)) throw new InvalidCommand('WITHDRAW needs the feature ack')
    const id = idOf(fields)
    this.#needs.numbers.withdraw(client.session!, id)
    this.#slowDown(client)
  }

  /**
   * Publishes lines as `publish` does, all at once. False: something about them is unusual, so that each must be looked
   * at. Some may be published then, and their numbers tell.
   */
  publishLines(client: ClientState, lines: ActivityLines): boolean {
    const { member, session } = client
    const { numbers, ownEntries, messageChecks } = this.#needs
    if (member === undefined || messageChecks.areNeededFor(member)) return false
    const ending = this.#endingOf(member)
    if (whyTooLong(lines.end, ending.length) !== undefined) return false
    const topics = topicsOf(client, lines)
    if (topics === undefined) return false
    let isPublished = true
    if (session !== undefined && client.features.has('ack'))
      isPublished = numbers.takeLines(session, lines, ending, topics)
    else ownEntries.publishLines(finishLines(lines, ending), topics)
    if (isPublished) this.#slowDown(client)
    return isPublished
  }

  /** End of a turn: publishers may go on when the queue has emptied. */
  flush(): void {
    const { queue, readFlow, persistence } = this.#needs
    if (readFlow.countOf('too-fast') === 0) return
    if (queue.size > queueLimitEntries / 2 || queue.bytes > queueLimitBytes / 2 || persistence.isBehind)
      return
    if (this.#isHeldUp(heldUpBytes / 2)) return
    readFlow.resumeAll('too-fast')
  }

  #publishNumbered(client: ClientState, id: number, message: FinishedMessage): void {
    const { numbers, messageChecks } = this.#needs
    if (!numbers.isNew(client.session!, id)) return
    // What was accepted stays so: only here, and not when it comes again.
    messageChecks.mustBeAllowed(client.member!, message)
    numbers.take(client.session!, id, message)
  }

  #lineOf(member: Member, members: Uint8Array): Uint8Array {
    return finishLine(members, this.#endingOf(member))
  }

  /** What is between the braces of the activity. @throws InvalidCommand if there is none, or it would be too long */
  #membersOf(member: Member, fields: Fields, activity: Uint8Array | undefined): Uint8Array {
    const members = activity ?? membersOf(activityOf(fields), this.#needs.platform)
    const whyNot = whyTooLong(members.length, this.#endingOf(member).length)
    if (whyNot !== undefined) throw new RefusedMessage(whyNot, 'malformed')
    return members
  }

  #endingOf(member: Member): Uint8Array {
    let ending = this.#endings.get(member)
    if (ending === undefined) {
      ending = endingFor(member.username, this.#needs.platform)
      this.#endings.set(member, ending)
    }
    return ending
  }

  /** A client that has just registered may speak at once with the pair that it registered. @throws InvalidCommand */
  #loginByMessage(client: ClientState, pair: Member, fields: Fields, activity: Uint8Array | undefined): void {
    const { capacity, decisions, streams, tracker, commit, outbox, sessions } = this.#needs
    // It may have to wait for a place: what is wrong is said now, and what is right will be published.
    this.#membersOf(pair, fields, activity)
    capacity.ask({
      client,
      replaces: undefined,
      admit: () => {
        decisions.end(client)
        client.member = pair
        client.registered = undefined
        streams.join(client.id, { format: 'plain', after: commit.applied })
        tracker.arrive(client, pair.username)
        this.#publishAsMember(client, fields, activity)
        decisions.nextLines(client)
      },
      // A plain client has authenticated this message, and will not send it again elsewhere.
      sendOn: () => {
        client.member = pair
        this.#publishAsMember(client, fields, activity)
      },
      refuse: (info) => {
        outbox.sendToClient(client.id, {
          command: 'AUTHENTICATION_FAIL',
          info: `${info}; the message was not sent`,
          code: 'unavailable',
        })
        sessions.close(client)
      },
    })
  }

  #isSameUser(client: ClientState, fields: Fields): boolean {
    const { username } = fields
    const member = client.member!
    if (username !== undefined && username !== null && username !== member.username) return false
    // As at LOGIN: anonymous has no secret.
    if (member.username === anonymous) return true
    const secret = secretOf(fields)
    return secret === undefined || equalInConstantTime(secret, member.secret ?? '')
  }

  /** Some server is so slow that all servers keep far more of the log than the retention asks for. */
  #isHeldUp(slackBytes: number): boolean {
    const { log, options } = this.#needs
    return log.bytes > heldUpFactor * options.limits.retentionBytes + slackBytes
  }

  #slowDown(client: ClientState): void {
    const { queue, readFlow, persistence } = this.#needs
    if (
      queue.size < queueLimitEntries &&
      queue.bytes < queueLimitBytes &&
      !persistence.isBehind &&
      !this.#isHeldUp(heldUpBytes)
    )
      return
    readFlow.pause(client, 'too-fast')
  }
}

/** Its messages have numbers of their own. */
const isNumbering = ({ session, features }: ClientState): boolean =>
  session !== undefined && features.has('ack')

/** An activity without members says that nothing is to be kept. */
const retainMarkOf = (members: Uint8Array): RetainMark => (members.length === 0 ? 'clear' : 'keep')

/** Undefined: one of them is none, which its line is told. */
function topicsOf({ features }: ClientState, lines: ActivityLines): readonly TopicStretch[] | undefined {
  const { topics, spans } = lines
  // Without the feature it is a field that we do not know.
  if (!features.has('topics')) return [{ topic: undefined, end: spans.length / 2 }]
  return topics.some(({ topic }) => topic !== undefined && whyNoTopic(topic) !== undefined)
    ? undefined
    : topics
}

/** Of an activity that came without its bytes. */
function membersOf(activity: Activity, platform: Platform): Uint8Array {
  const read = readClientLine(platform.encodeUtf8(JSON.stringify({ activity })), platform)
  return read.ok && read.line.activity !== undefined ? read.line.activity : new Uint8Array()
}

function isRegisteredPair({ registered }: ClientState, fields: Fields): boolean {
  return (
    registered !== undefined &&
    fields['username'] === registered.username &&
    fields['secret'] === registered.secret
  )
}

function whyNot(client: ClientState): Refusal {
  if (client.member === undefined) return refusal('not-logged-in', 'log in before sending activities')
  return refusal(
    'bad-credentials',
    `the username and secret do not match the logged in user ${client.member.username}`,
  )
}
