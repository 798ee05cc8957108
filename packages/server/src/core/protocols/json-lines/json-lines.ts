/** The adapter for JSON lines over TCP, WebSocket and writeUTF: decodes them into the broker's commands. */
import { linesOneByOne, type ClientLine, type Platform } from '@jwp/protocol'
import type { ClientServices } from '../../broker/services.js'
import type { Command, Decoder, Message } from '../../broker/common/commands.js'
import { InvalidCommand, type Decoded } from '../../broker/common/invalid-command.js'
import type { ClientState } from '../../broker/common/client-state.js'
import type { Shared } from '../../base/shared.js'
import {
  asInvalid,
  attempt,
  credentialsOf,
  filtersOf,
  retainOf,
  secretOf,
  topicOf,
  usernameOf,
  type Fields,
} from '../arguments.js'
import {
  checkBroadcast,
  conditionOf,
  cursorsOf,
  expiryOf,
  hasCommand,
  historyOf,
  idOf,
  isCount,
  isDurable,
  newSecretOf,
  payloadOf,
  propertiesOf,
  rawMessageOf,
  replayStartOf,
  retainedReadOf,
  subscribeIdOf,
} from './command-shapes.js'
import { groupCommandOf } from './group-shapes.js'
import type { JsonOutput } from './json-output.js'
import { loginRequestOf } from './login-shape.js'
import { roomCommandOf } from './room-shapes.js'
import type { ClientInputOf } from '../inputs.js'

type Sender = Pick<ClientState, 'certificate' | 'features'>

interface JsonLinesNeeds extends Pick<Shared, 'turnChanges' | 'platform'>, Pick<ClientServices, 'clients'> {
  readonly jsonOutput: JsonOutput
}

export class JsonLines {
  readonly #decode: Decoder<ClientLine> = (line, client) => decodeLine(line, client, this.needs.platform)

  constructor(private readonly needs: JsonLinesNeeds) {}

  opened(input: ClientInputOf<'client-opened'>): void {
    const { client, dialect, isVisitor = false, isPinned = false } = input
    if (dialect === 'write-utf') this.needs.jsonOutput.stringPorts.add(client)
    this.needs.clients.opened(input, { receivesMessages: !isVisitor, followsRedirects: !isPinned })
  }

  line(input: ClientInputOf<'client-line'>): void {
    this.needs.clients.receive(input.client, input, this.#decode)
  }

  activities({ client, lines }: ClientInputOf<'client-activities'>): void {
    if (this.needs.clients.publishBatch(client, lines)) return
    this.needs.turnChanges.note()
    for (const line of linesOneByOne(lines)) this.needs.clients.receive(client, line, this.#decode)
  }
}

/** @throws InvalidCommand */
function decodeLine({ value, activity }: ClientLine, client: Sender, platform: Platform): Command {
  if (!hasCommand(value)) throw new InvalidCommand('the received message did not contain a command')
  const name = value.command
  if (name === 'ACTIVITY_MESSAGE') {
    const message = messageOf(value, activity, client.features, platform)
    return {
      type: 'publish',
      id: idOf(value),
      message,
      username: senderOf(value),
      secret: attempt(secretOf, value),
    }
  }
  if ((name === 'JOIN_ROOM' || name === 'LEAVE_ROOM') && client.features.joinsRooms)
    return roomCommandOf(name, value, platform)
  const command = controlOf(name, value, client)
  if (command !== undefined) return command
  throw new InvalidCommand(`unknown command ${JSON.stringify(name.slice(0, 64))}`, 'unknown-command')
}

/** Undefined: the command is unknown, or needs a feature that the client lacks. */
function controlOf(name: string, fields: Fields, { features, certificate }: Sender): Command | undefined {
  const { index, epoch, count, nonce } = fields
  switch (name) {
    case 'LOGIN':
      return { type: 'login', request: loginRequestOf(fields, certificate !== undefined) }
    case 'RENEW':
      if (!features.renewsLogin) return undefined
      return { type: 'renew', credentials: attempt(credentialsOf, fields) }
    case 'REGISTER':
      return { type: 'register', credentials: attempt(accountOf, fields) }
    case 'PASSWD':
      return { type: 'change-password', passwords: attempt(passwordsOf, fields) }
    case 'AUTHENTICATE':
      return { type: 'impersonate' }
    case 'LOGOUT':
    case 'INVALID_MESSAGE':
      return { type: 'logout' }
    case 'PING':
      return features.isNegotiated ? { type: 'ping', ...(typeof nonce === 'number' && { nonce }) } : undefined
    case 'PONG':
      return features.isNegotiated ? { type: 'pong' } : undefined
    case 'DELIVERED':
      if (!features.confirmsDelivery) return undefined
      return {
        type: 'confirm',
        index: isCount(index) ? index : Infinity,
        epoch: typeof epoch === 'string' ? epoch : undefined,
        cursors: features.tracksCursors ? attempt(cursorsOf, fields) : [],
      }
    case 'RAW_MESSAGE':
      if (!features.usesTopics || !features.names.includes('raw')) return undefined
      return {
        type: 'publish',
        id: idOf(fields),
        message: attempt((given) => rawMessageOf(given, features), fields),
      }
    case 'WITHDRAW':
      return features.acceptsRefusals ? { type: 'withdraw', id: idOf(fields) } : undefined
    case 'SUBSCRIBE':
      if (!features.usesTopics) return undefined
      return {
        type: 'subscribe',
        filters: filtersOf(fields['filters'], 'filters'),
        from: replayStartOf(fields),
        id: subscribeIdOf(fields),
        isDurable: isDurable(fields),
        replaysBroadcasts: fields['broadcasts'] === true,
      }
    case 'UNSUBSCRIBE':
      if (!features.usesTopics) return undefined
      return { type: 'unsubscribe', filters: filtersOf(fields['filters'], 'filters') }
    case 'HISTORY':
      return features.readsHistory ? historyOf(fields) : undefined
    case 'READ_RETAINED':
    case 'CHECK_RETAINED':
      return features.readsRetained ? retainedReadOf(name, fields) : undefined
    case 'CONSUME':
    case 'SETTLE':
    case 'UNCONSUME':
      return features.joinsGroups ? groupCommandOf(name, fields) : undefined
    case 'RECEIVED':
      return features.usesTopics ? { type: 'credit', count: isCount(count) ? count : 0 } : undefined
    default:
      return undefined
  }
}

/** Without the feature `topics`, a `topic` is refused, and `retain` is ignored. */
function messageOf(
  fields: Fields,
  activity: Uint8Array | undefined,
  features: Sender['features'],
  platform: Platform,
): Decoded<Message> {
  const hasTopics = features.usesTopics
  try {
    const topic = hasTopics ? topicOf(fields) : undefined
    if (topic === undefined) checkBroadcast(fields, features)
    const isRetained = hasTopics && retainOf(fields)
    const timeoutMs = topic !== undefined && isCount(fields['timeoutMs']) ? fields['timeoutMs'] : undefined
    const replaces = hasTopics ? conditionOf(fields) : undefined
    return {
      payload: activity ?? payloadOf(fields, platform),
      topic,
      isRetained,
      timeoutMs,
      replaces,
      expirySeconds: expiryOf(fields, features),
      properties: propertiesOf(fields, topic, features),
    }
  } catch (error) {
    return asInvalid(error)
  }
}

/** The user name in a publish. A non-string becomes the empty string, which matches no user. */
const senderOf = ({ username }: Fields): string | undefined =>
  username === undefined || username === null ? undefined : typeof username === 'string' ? username : ''

const accountOf = (fields: Fields): { username: string; secret: string | undefined } => ({
  username: usernameOf(fields),
  secret: secretOf(fields),
})
const passwordsOf = (fields: Fields): { next: string; current: string | undefined } => ({
  next: newSecretOf(fields),
  current: secretOf(fields),
})
