/** The further allowances of the available mode. Each is a condition in docs/reference/partitions.md. */
import { faultAllowance, type Allowance } from './allowance.js'
import { overlap, type Finding, type Span } from './findings.js'
import { briefMs, inFlightMs, keepAliveMs, longestWaitMs, noticeMs, willsHeldMs } from './limits.js'
import { lifeOf, type Reach } from './reach.js'
import type { Message, Notice, Timeline } from './timelines.js'

const at = (atMs: number): Span => ({ fromMs: atMs, toMs: atMs })

const changesSides = (client: Timeline, span: Span, reach: Reach): boolean =>
  reach.splitMs > briefMs && client.connections[0]?.isMqtt === true && reach.hasBothSides([client], span)

/** One copy of the job was at the server when it failed, and could not be confirmed or delivered in time. */
function isHeldUp({ copies }: Finding<'repeated'>, reach: Reach): boolean {
  const { kind, fromMs, toMs } = reach.fault
  if (copies.length > 2 || !/^pause(-host)?$|partition$/.test(kind) || toMs - fromMs <= briefMs) return false
  const isNear = (oneMs: number, otherMs: number): boolean => Math.abs(oneMs - otherMs) <= inFlightMs
  const [isFirstStruck, isSecondStruck] = copies.map(({ connection }) => reach.strikes(connection!))
  const { atMs, message } = copies[1]!
  return (
    (isFirstStruck! && isNear(copies[0]!.atMs, fromMs)) ||
    (isSecondStruck! && isNear(message.sentMs, fromMs) && isNear(atMs, toMs))
  )
}

const overflows = ({ splitMs, fault }: Reach): boolean =>
  splitMs > 0 && fault.kind === 'overflowing-partition'

/** Whether the notice reports this overflow: it came with the merge, or when its reader next connected. */
function reportsOverflow({ reader, atMs }: Notice, due: readonly Message[][], reach: Reach): boolean {
  const { fromMs, toMs } = reach.fault
  const wokeMs = reader.sleeps.find((sleep) =>
    overlap(sleep, { fromMs: toMs, toMs: reach.untilMerged.toMs }),
  )?.toMs
  return (
    atMs >= fromMs &&
    atMs <= (wokeMs ?? toMs) + longestWaitMs.failed &&
    due.some((messages) => messages.some((message) => reach.separates(message, [reader])))
  )
}

/** If a reader cannot tell that its session has ended, any reconnection may have begun a new one. */
const noticesOf = (reader: Timeline): Notice[] =>
  reader.reading!.isUninformed === true && reader.connections[0]?.isMqtt === true
    ? reader.connections.slice(1).map(({ fromMs }) => ({ saw: 'new-session', reader, atMs: fromMs }))
    : reader.notices

function isLostInOverflow({ message, readers, due }: Finding<'lost'>, reach: Reach): boolean {
  const notices = readers
    .flatMap(noticesOf)
    .filter((each) => each.atMs >= message.sentMs && reportsOverflow(each, due, reach))
  if (reach.separates(message, readers))
    return notices.length > 0 || readers[0]!.reading!.isUninformed === true
  // A session that ends also loses what was waiting for its next connection, from either side.
  return notices.some(({ saw, reader: { connections }, atMs }) => {
    const previous = connections[connections.findLastIndex(({ fromMs }) => fromMs <= atMs) - 1]
    if (saw !== 'new-session' || previous === undefined) return false
    const sinceMs = reach.fault.isSilent && reach.severs(previous) ? reach.fault.fromMs : previous.toMs
    return lifeOf(message).toMs >= Math.min(sinceMs, previous.toMs) - noticeMs
  })
}

/** Whether the will was due during the partition, and its device or its watcher was at the lone server. */
const isWillSeparated = (
  { connection, watchers }: Finding<'missing will' | 'late will'>,
  reach: Reach,
): boolean =>
  reach.splitMs > briefMs &&
  overlap(at(connection.toMs), reach.untilMerged) &&
  (reach.strikes(connection) || watchers.some((watcher) => wasAlone(watcher, reach)))

const wasAlone = ({ connections }: Timeline, reach: Reach): boolean =>
  connections.some((each) => reach.strikes(each))

export const availableModeAllowances: readonly Allowance[] = [
  faultAllowance(
    ['not in total order'],
    'readers on both sides of a partition of more than 1.15 s',
    ({ readers, messages, fromMs }, reach) =>
      reach.splitMs > briefMs &&
      messages.every((message) => overlap(lifeOf(message), reach.untilMerged)) &&
      reach.hasBothSides(readers, { fromMs, toMs: reach.untilMerged.toMs }),
  ),
  faultAllowance(
    ['delayed'],
    'until 30 s after a partition that separated it from the publisher',
    ({ waitsFor, message, clients, toMs }, reach) =>
      waitsFor === 'the delivery of' &&
      toMs <= reach.fault.toMs + longestWaitMs.failed &&
      reach.separates(message!, clients),
  ),
  faultAllowance(
    ['repeated'],
    'a job on both sides of a partition',
    ({ copies }, reach) =>
      copies[0]!.reader.reading!.group !== undefined &&
      reach.splitMs > briefMs &&
      overlap(lifeOf(copies[0]!.message), reach.untilMerged) &&
      copies.some(({ connection }) => reach.strikes(connection!)),
  ),
  faultAllowance(
    ['repeated'],
    "a job, and its member's server has failed",
    (finding, reach) => finding.copies[0]!.reader.reading!.group !== undefined && isHeldUp(finding, reach),
  ),
  faultAllowance(
    ['repeated'],
    'an MQTT client has changed sides in a partition',
    ({ copies, toMs }, reach) => {
      const { message, reader, atMs } = copies[0]!
      return (
        changesSides(message.publisher, lifeOf(message), reach) ||
        (overlap(at(atMs), reach.untilMerged) && changesSides(reader, { fromMs: atMs, toMs }, reach))
      )
    },
  ),
  faultAllowance(
    ['reordered'],
    'an MQTT client has changed sides in a partition',
    ({ message, newer }, reach) =>
      overlap(lifeOf(message), reach.untilMerged) &&
      changesSides(message.publisher, { fromMs: message.sentMs, toMs: lifeOf(newer).toMs }, reach),
  ),
  faultAllowance(
    ['false will'],
    'its server was in a partition of more than 30 s',
    ({ connection, toMs }, reach) =>
      reach.splitMs > willsHeldMs &&
      reach.strikes(connection) &&
      overlap(at(toMs), { ...reach.untilMerged, fromMs: reach.untilMerged.fromMs + willsHeldMs }),
  ),
  faultAllowance(
    ['dropped'],
    'its will was published in a partition of more than 30 s',
    ({ connection, toMs }, reach) =>
      reach.splitMs > willsHeldMs &&
      connection.hasWill === true &&
      reach.strikes(connection) &&
      overlap(at(toMs), {
        fromMs: reach.fault.toMs - inFlightMs,
        toMs: reach.untilMerged.toMs + keepAliveMs,
      }),
  ),
  faultAllowance(
    ['dropped'],
    'the log overflowed in a partition',
    ({ connection, toMs }, reach) =>
      overflows(reach) &&
      connection.isMqtt === true &&
      overlap(at(toMs), { ...reach.untilMerged, fromMs: reach.fault.toMs - inFlightMs }),
  ),
  faultAllowance(
    ['repeated will'],
    'published on both sides of a partition',
    ({ connection }, reach) => reach.splitMs > briefMs && reach.strikes(connection),
  ),
  faultAllowance(
    ['late will'],
    'published on the other side of a partition',
    (will, reach) => isWillSeparated(will, reach) && will.toMs <= reach.untilMerged.toMs,
  ),
  faultAllowance(
    ['missing will'],
    'the log overflowed in a partition',
    (will, reach) => overflows(reach) && isWillSeparated(will, reach),
  ),
  faultAllowance(
    ['wrong timestamp'],
    'a reader was at the lone server of a partition',
    ({ receipts }, reach) =>
      reach.splitMs > briefMs &&
      receipts.every(({ message }) => overlap(lifeOf(message), reach.untilMerged)) &&
      receipts.some(({ reader }) => wasAlone(reader, reach)),
  ),
  faultAllowance(
    ['stale retained value'],
    'a partition separated the reader from the publisher',
    ({ reader, connection, message }, reach) =>
      reach.isAround(connection.fromMs) &&
      (reach.separates(message, [reader]) || changesSides(message.publisher, reach.untilMerged, reach)),
  ),
  faultAllowance(
    ['false leave'],
    'the member or the watcher was at the lone server of a partition',
    ({ member, watcher, toMs }, reach) =>
      reach.splitMs > briefMs &&
      reach.isAround(toMs) &&
      (wasAlone(member, reach) || wasAlone(watcher, reach)),
  ),
  faultAllowance(
    ['banned message'],
    'delivered at a server that a partition has kept from the ban',
    ({ reader, isStored, toMs }, reach) =>
      !isStored &&
      reach.splitMs > 0 &&
      overlap(at(toMs), { fromMs: reach.fault.fromMs, toMs: reach.fault.toMs + noticeMs }) &&
      reader.connections.some((each) => overlap(each, at(toMs)) && reach.strikes(each)),
  ),
  faultAllowance(
    ['repeated'],
    'the log overflowed in a partition',
    ({ copies }, reach) =>
      overflows(reach) &&
      overlap(lifeOf(copies[0]!.message), reach.untilMerged) &&
      copies.some(({ reader }) => wasAlone(reader.carrier, reach)),
  ),
  faultAllowance(
    ['lost', 'gap', 'ended session'],
    'the log overflowed in a partition',
    (finding, reach) =>
      overflows(reach) &&
      (finding.kind === 'lost'
        ? isLostInOverflow(finding, reach)
        : reportsOverflow(finding.notice, finding.due, reach)),
  ),
]
