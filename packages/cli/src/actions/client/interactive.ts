/**
 * The interactive client. The input line stays at the bottom while messages scroll above it. A sent line is shown only
 * when the cluster delivers it back, so it appears in the same order as at every other client.
 */
import { inboxOf, type Broadcast, type Connection } from '@jwp/client'
import { anonymous, visibleText } from '@jwp/protocol'
import type { Activity } from '@jwp/protocol'
import { exitCodes } from '../../shared/failure/exit-codes.js'
import { endRequests } from '../../shared/run/end-request.js'
import { paletteFor, type Style } from '../../shared/terminal/palette.js'
import { TypingRegion } from '../../shared/terminal/typing-region.js'
import { receiveDirectMessages, messageIn } from './direct-messages.js'
import { drawActivity } from './draw-activity.js'
import { JoinedTopics } from './joined-topics.js'
import { SecretDialogue } from './secret-dialogue.js'
import { helpLines, terminalCommandOf } from './terminal-commands.js'
import { sendExactly } from './publish-input.js'
import { readTypedLine } from './typed-line.js'

export interface InteractiveSettings {
  /** Whether to show users going online and offline. `/who` works either way. */
  readonly showsPresence: boolean
  /** The topic to join at the start, or undefined to broadcast. */
  readonly topic: string | undefined
  /** A device name makes subscriptions durable, so that joined topics persist between runs. */
  readonly device: string | undefined
}

export async function runInteractive(
  connection: Connection,
  { showsPresence, topic: firstTopic, device }: InteractiveSettings,
): Promise<void> {
  const screen = process.stdout
  const palette = paletteFor(screen, process.env)
  let inFlight = 0
  let isOnline = true
  /** Malformed JSON that awaits the user's confirmation before it is published as text. */
  let unconfirmedText: string | undefined
  let secrets: SecretDialogue | undefined
  let wantsToEnd: () => void = () => undefined
  const wanted = new Promise<void>((resolve) => (wantsToEnd = resolve))

  const region = new TypingRegion(process.stdin, screen, { onLine: typed, onEnd: () => wantsToEnd() })
  const prompt = (): void => {
    const waiting = inFlight > 0 ? ` ${inFlight} in flight` : ''
    const room = rooms.current === undefined ? '' : ` ${rooms.current}`
    const name = isOnline ? connection.username : `${connection.username} (offline${waiting})`
    if (secrets !== undefined) return region.prompt(secrets.prompt)
    region.prompt(
      unconfirmedText === undefined ? `${visibleText(name + room)}> ` : 'publish it as text? (y/n) ',
    )
  }
  const showMessage = ({ activity, time, topic }: Broadcast): void =>
    region.say(drawActivity(activity, time.getTime(), palette, topic))
  const isDurable = device !== undefined
  const rooms = new JoinedTopics(connection, showMessage, (text) => note(text, 'red'), isDurable)
  /** Prints a status line. It is escaped, because names, hosts and reasons are untrusted. */
  const note = (text: string, style: Style = 'dim'): void =>
    region.say(palette(style, `· ${visibleText(text)}`))

  function typed(line: string): void {
    if (secrets !== undefined) return answerPasswordPrompt(line, secrets)
    if (unconfirmedText !== undefined) return answered(line, unconfirmedText)
    const meaning = readTypedLine(line)
    if (meaning.is === 'activity') publish(meaning.activity, line)
    else if (meaning.is === 'command') runCommand(meaning.name, meaning.rest)
    else if (meaning.is === 'unclear') {
      note(`not a JSON object: ${meaning.text}`)
      unconfirmedText = meaning.text
      prompt()
    }
  }

  /** Handles the confirmation. Only yes or no counts, because any other line may be the rest of a paste. */
  function answered(line: string, text: string): void {
    const answer = line.trim().toLowerCase()
    const isYes = answer === 'y' || answer === 'yes'
    const isNo = answer === 'n' || answer === 'no'
    if (!isYes && !isNo) return note('y or n?')
    unconfirmedText = undefined
    prompt()
    if (isYes) publish({ text }, text)
    else region.type(text)
  }

  function runCommand(name: string, rest: string): void {
    const command = terminalCommandOf(name)
    if (typeof command !== 'string') note(command.info)
    else if (command === 'help') for (const each of helpLines()) note(each)
    else if (command === 'join' || command === 'leave') {
      note(rooms[command](rest.trim()))
      prompt()
    } else if (command === 'msg') sendDirectMessage(rest)
    else if (command === 'who') note(describeOnlineUsers(connection))
    else if (command === 'passwd') askForSecrets()
    else wantsToEnd()
  }

  function askForSecrets(): void {
    if (connection.username === anonymous) return note('anonymous has no password')
    secrets = new SecretDialogue()
    region.hide(true)
    prompt()
  }

  function answerPasswordPrompt(line: string, dialogue: SecretDialogue): void {
    const given = dialogue.answer(line)
    if (given === undefined) return prompt()
    secrets = undefined
    region.hide(false)
    prompt()
    if (given.is === 'over') return note(given.info)
    connection
      .changeSecret(given.old, given.new)
      .then(() => note('password changed; other clients that used the old one are logged out'))
      .catch((error: Error) => note(error.message, 'red'))
  }

  function sendDirectMessage(rest: string): void {
    const message = messageIn(rest, connection)
    if ('info' in message) return note(message.info)
    const { to, text, isAway } = message
    // Echo the message locally, because it is not delivered to its sender.
    publish({ text }, text, inboxOf(to), () => {
      note(`to ${to}: ${text}`)
      if (isAway)
        note(`${to} is offline: the message is queued for devices that ${to} has used with --device`)
    })
  }

  function publish(activity: Activity, line: string, topic = rooms.current, done?: () => void): void {
    inFlight += 1
    sendExactly(connection, activity, line, topic === undefined ? {} : { topic })
      .then(done)
      .catch((error: Error) => note(`${error.message}: ${line}`, 'red'))
      .finally(() => {
        inFlight -= 1
        if (!isOnline) prompt()
      })
  }

  connection.on('broadcast', showMessage)
  connection.on('disconnected', (server, info) => {
    if (isOnline)
      note(
        `disconnected from ${server ? `${server.hostname}:${server.port}` : 'the server'} (${info}); reconnecting`,
      )
    isOnline = false
    prompt()
  })
  connection.on('connected', (server) => {
    isOnline = true
    note(`reconnected to ${server.hostname}:${server.port}`)
    prompt()
  })
  if (showsPresence)
    connection.on('presence', ({ username, online }) =>
      note(`${username} is ${online ? 'online' : 'offline'}`),
    )
  connection.on('gap', ({ missed }) => note(`missed ${missed} messages: they are past log retention`))
  connection.on('warning', (text) => note(text))

  if (connection.username !== anonymous)
    // Ignore failures: the ACLs may deny the inbox, and a closed connection is handled elsewhere.
    receiveDirectMessages(connection, showMessage, isDurable).catch(() => undefined)
  for (const topic of rooms.joinAgain()) note(`rejoined ${topic}`)
  if (firstTopic !== undefined) rooms.join(firstTopic)
  prompt()
  if (connection.server)
    note(
      `connected to ${connection.server.hostname}:${connection.server.port}. Type to publish; /help for commands, Ctrl-D to quit.`,
    )
  if (showsPresence && connection.online.size > 0) note(describeOnlineUsers(connection))
  await ended(connection, wanted, () => {
    region.end()
    if (inFlight > 0) note(`waiting for ${inFlight} in flight (Ctrl-C to quit now)`)
  })
}

/** Limits the output of `/who` to a line or two. */
const mostNames = 40

function describeOnlineUsers({ online, onlineMore }: Connection): string {
  const names = [...online].slice(0, mostNames).join(', ')
  const all = onlineMore || online.size > mostNames ? `${names} and more` : names
  return `online: ${all === '' ? 'no named users' : all}`
}

/**
 * Waits for Ctrl-D, Ctrl-C, `/quit`, a signal or the connection's end, then closes. A second Ctrl-C exits immediately.
 */
async function ended(connection: Connection, wanted: Promise<void>, onEnding: () => void): Promise<void> {
  const requests = endRequests()
  await new Promise<void>((resolve) => {
    void wanted.then(resolve)
    connection.once('closed', () => resolve())
    void requests.first.then(() => resolve())
  })
  onEnding()
  requests.ignore()
  const now = (): never => process.exit(exitCodes.interrupted)
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
  for (const signal of signals) process.once(signal, now)
  await connection.close()
  for (const signal of signals) process.off(signal, now)
  if (connection.error) throw connection.error
}
