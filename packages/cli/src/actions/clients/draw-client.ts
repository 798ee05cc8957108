/** What `jwp clients show` and `jwp clients why` print about one client. */
import { visibleText } from '@jwp/protocol'
import type {
  ClientDetail,
  Disconnection,
  MqttReport,
  SubscriptionReport,
  WhyAnswer,
  WillReport,
} from '@jwp/protocol/internal'
import { duration } from '@jwp/protocol/options'
import { plain } from '../../shared/terminal/palette.js'
import { payloadText } from '../../shared/terminal/payload-text.js'
import { ageOf, grouped, timeIn } from '../../shared/terminal/readable-numbers.js'
import { textColumns } from '../../shared/terminal/text-columns.js'
import { lagOf } from './draw-clients.js'

const willColumns = 80
const refusals = { acl: 'denied by the ACLs', quota: 'over a quota', invalid: 'invalid' }

export function drawClient(client: ClientDetail, nowMs: number): string {
  const { state, sinceMs, window, mqtt, will, lastDisconnect, filters } = client
  const when = (atMs: number): string => `${timeIn(atMs)} (${ageOf(nowMs - atMs)} ago)`
  const unlisted = client.subscriptions - filters.length
  return labelled({
    id: [client.id],
    user: [client.username],
    state: [sinceMs === undefined ? state : `${state} since ${when(sinceMs)}`],
    protocol: [listed(client.protocol, ...(mqtt ? mqttFacts(mqtt) : []))],
    address: [client.address],
    server: [client.server],
    connection: [client.connection],
    'in flight': [`${grouped(client.inFlight)}${window === undefined ? '' : ` of ${grouped(window)}`}`],
    lag: [
      lagOf(client),
      client.hasMissed ? 'messages that it waits for were dropped from its backlog' : undefined,
    ],
    filters: [
      ...(client.subscriptions === 0 ? ['none'] : filters.map(filterLine)),
      unlisted > 0 ? `and ${grouped(unlisted)} more` : undefined,
    ],
    refused: client.refused.map(({ filter, reason }) => `${filter} (${refusals[reason] ?? reason})`),
    will: will ? willLines(will) : [mqtt && 'none'],
    'last disconnect': lastDisconnect ? disconnectLines(lastDisconnect, when) : ['none recorded'],
  })
}

/** A label without values is left out. */
function labelled(fields: Readonly<Record<string, readonly (string | undefined)[]>>): string {
  const rows = Object.entries(fields).flatMap(([label, values]) =>
    values.filter((text) => text !== undefined).map((text, k) => [{ text: k === 0 ? label : '' }, { text }]),
  )
  return textColumns(rows, plain).join('\n')
}

const listed = (...facts: readonly (string | false | undefined)[]): string => facts.filter(Boolean).join(', ')

const mqttFacts = ({
  version,
  keepAliveSeconds,
  expiryMs,
  maximumPacketSize,
}: MqttReport): (string | undefined)[] => [
  version && `version ${version}`,
  keepAliveSeconds === undefined
    ? undefined
    : `keep-alive ${keepAliveSeconds ? `${keepAliveSeconds}s` : 'off'}`,
  expiryMs === 0 ? 'clean session' : `session expiry ${duration.show(expiryMs)}`,
  maximumPacketSize === undefined ? undefined : `packets up to ${grouped(maximumPacketSize)} B`,
]

function filterLine({ filter, qos, isDurable, group, noLocal }: SubscriptionReport): string {
  const facts = listed(
    qos !== undefined && `QoS ${qos}`,
    isDurable && 'durable',
    group !== undefined && `group ${group}`,
    noLocal && 'no local',
  )
  return facts === '' ? filter : `${filter} (${facts})`
}

const willLines = ({ topic, payload, qos, retain, delayMs }: WillReport): string[] => [
  `${topic} (${listed(`QoS ${qos}`, retain && 'retained', delayMs > 0 && `delay ${duration.show(delayMs)}`)})`,
  `payload: ${payloadText(payload, willColumns)}`,
]

const disconnectLines = (
  { reason, info, atMs, server, address }: Disconnection,
  when: (atMs: number) => string,
): string[] => [
  `${reason}: ${info}`,
  `${when(atMs)} at ${server}${address === undefined ? '' : `, from ${address}`}`,
]

const verdicts = { yes: 'would get', later: 'would later get', maybe: 'might get', no: 'would not get' }

/** The first word is the verdict, and each reason begins with its code, so that both can be searched for. */
export function drawVerdict({ verdict, reasons, client, topic }: WhyAnswer): string {
  return [
    `${verdict}: ${JSON.stringify(client.id)} ${verdicts[verdict]} a message published to ${JSON.stringify(topic)}`,
    ...reasons.map(({ code, info }) => `  ${code}: ${info}`),
  ]
    .map(visibleText)
    .join('\n')
}
