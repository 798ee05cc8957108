/** Prometheus figures, read from the server on request. Nothing is counted per message for their sake. */
import type { GroupReport, ServerStatus } from '@jwp/protocol'
import { sparesOf } from '@jwp/protocol/internal'
import type { ServerFigures } from '@jwp/server/core'
import { MetricsRegistry } from '@jwp/transport'
import type { SubscriberLag } from '../../core/broker/monitoring/clients/subscriber-lag.js'
import type { RefusalCounts } from '../logging/refusal-log.js'
import { withAllEvents } from './event-counts.js'
import { describeGroups } from './group-metrics.js'
import { describeLag } from './lag-metrics.js'
import { describeBacklogs, describeLosses } from './loss-metrics.js'
import { Sampler } from './sampler.js'
import type { TurnCost } from './turn-meter.js'

export interface ShellCounters {
  readonly linesIn: number
  readonly bytesOut: number
  readonly writes: number
  /** Bytes written to clients' sockets that the kernel has not accepted yet. */
  readonly unsentBytes: number
  /** Logins and registrations that wait for a hash. */
  readonly waitingHashes: number
  readonly hashes: number
  /** The count of each logged event. */
  readonly events: ReadonlyMap<string, number>
  readonly refusals: RefusalCounts
  readonly longestTurn: TurnCost
}

/** The values of one scrape, all read at the same moment. */
export interface Snapshot {
  readonly status: ServerStatus
  readonly figures: ServerFigures
  readonly counters: ShellCounters
}

/** The figures that take several turns to count. */
export interface Counts {
  readonly lag: () => Promise<SubscriberLag>
  readonly groups: () => Promise<readonly GroupReport[]>
}

type Read = (now: Snapshot) => number

interface Figures {
  readonly gauge: (name: string, help: string, read: Read) => void
  readonly counter: (name: string, help: string, read: Read) => void
}

/** @throws Error if the metrics library cannot be loaded */
export function serverMetrics(read: () => Snapshot, counts: Counts): MetricsRegistry {
  let now = read()
  const lag = new Sampler<SubscriberLag>(counts.lag, new Map(), 4)
  const groups = new Sampler(counts.groups, [], 0)
  const registry = new MetricsRegistry(async () => {
    await Promise.all([lag.refresh(), groups.refresh()])
    now = read()
  })
  const figures: Figures = {
    gauge: (name, help, read) => registry.gauge(name, help, () => read(now)),
    counter: (name, help, read) => registry.counter(name, help, () => read(now)),
  }
  describeTree(figures)
  registry.gauges(
    'jwp_strict_spares',
    'At a committing root: how many members, clocks and etcd members can fail before commits depend on a repair',
    'part',
    () => sparesAt(now.status),
  )
  // Events, by their names in the log.
  registry.counters(
    'jwp_events_total',
    'Events by name: orphaned, child-lost, clock-lost, entries-cut, late-timers, ...',
    'event',
    () => withAllEvents(now.counters.events),
  )
  registry.counters(
    'jwp_login_failures_total',
    'Refused logins, MQTT CONNECTs, registrations, renewals and password changes, by error code',
    'reason',
    () => now.counters.refusals.loginFailures,
  )
  registry.counters(
    'jwp_protocol_errors_total',
    'Client connections closed for a protocol error',
    'protocol',
    () => now.counters.refusals.protocolErrors,
  )
  describeTurns(figures)
  describeLog(figures)
  describeClients(figures)
  describeLag(registry, () => lag.latest)
  describeGroups(registry, () => groups.latest)
  describeQuotas(registry, () => now.status)
  describeLosses(registry, () => now.status)
  describeBacklogs(registry, () => now.status)
  return registry
}

function describeQuotas(registry: MetricsRegistry, status: () => ServerStatus): void {
  const byName = (field: 'used' | 'limit' | 'refusals') => (): Map<string, number> =>
    new Map(status().quotas?.map((quota) => [quota.name, quota[field]]))
  registry.gauges('jwp_quota_used', 'How much of a quota is used, in its own unit', 'quota', byName('used'))
  registry.gauges('jwp_quota_limit', 'The limit of a quota', 'quota', byName('limit'))
  registry.counters(
    'jwp_quota_refusals_total',
    'Requests that a quota has refused here',
    'quota',
    byName('refusals'),
  )
}

function sparesAt({ role, strict }: ServerStatus): Map<string, number> {
  if (role !== 'root' || strict?.service !== 'on' || strict.home !== undefined) return new Map()
  const spares = Object.entries({ ...sparesOf(strict) })
  return new Map(spares.flatMap(([part, count]) => (count === undefined ? [] : [[part, count]])))
}

function describeTree({ gauge }: Figures): void {
  gauge('jwp_children', 'Direct children of this server', ({ status }) => status.children.length)
  gauge('jwp_depth', 'Depth in the tree; 0 at the root', ({ status }) => status.ancestry.length)
  gauge('jwp_is_root', '1 while this server is a root', ({ status }) => Number(status.role === 'root'))
  gauge('jwp_is_orphan', '1 while this server looks for a parent', ({ status }) =>
    Number(status.role === 'orphan'),
  )
  gauge('jwp_strict', '1 in strict mode', ({ status }) => Number(status.strict !== undefined))
  gauge(
    'jwp_strict_members',
    "Servers in the clock's record of the in-sync set",
    ({ status }) => status.strict?.members.length ?? 0,
  )
  gauge(
    'jwp_strict_is_stalled',
    '1 while this server has no committing root, and refuses clients',
    ({ status }) => Number((status.strict?.service ?? 'on') !== 'on'),
  )
  gauge(
    'jwp_strict_has_trouble',
    '1 while it is stalled, or its root cannot change the record; jwp doctor says why',
    ({ status }) => Number(status.strict?.trouble !== undefined),
  )
  gauge(
    'jwp_clock_is_lost',
    '1 while this root uses hybrid time because the clock is unreachable',
    ({ status }) => Number(status.clock.mode === 'hybrid'),
  )
  gauge(
    'jwp_machine_time_seconds',
    'Wall clock of this host, as Unix time',
    ({ status }) => (status.times?.machineMs ?? 0) / 1000,
  )
  gauge(
    'jwp_log_time_seconds',
    'Log time as Unix time, extrapolated with a monotonic clock; 0 before the first timestamp',
    ({ status }) => (status.times?.logMs ?? 0) / 1000,
  )
  gauge('jwp_blocked_links', 'Server links under backpressure', ({ figures }) => figures.blockedLinks)
}

function describeTurns({ gauge }: Figures): void {
  gauge(
    'jwp_longest_turn_seconds',
    'Longest turn of the event loop in the last minute, including waits for a processor or the disk',
    ({ counters }) => counters.longestTurn.busyMs / 1000,
  )
  gauge(
    'jwp_longest_turn_cpu_seconds',
    'Most CPU time that one turn of the event loop took in the last minute',
    ({ counters }) => counters.longestTurn.cpuMs / 1000,
  )
}

function describeLog({ gauge, counter }: Figures): void {
  gauge('jwp_log_first_index', 'Index of the oldest retained log entry', ({ status }) => status.log.first)
  gauge('jwp_log_last_index', 'Index of the last log entry', ({ status }) => status.log.last)
  gauge(
    'jwp_log_applied_index',
    'Applied index: this server has delivered the log up to here',
    ({ status }) => status.log.applied,
  )
  gauge(
    'jwp_log_everywhere_index',
    'Stable index: every server has applied the log up to here',
    ({ status }) => status.log.everywhere,
  )
  gauge(
    'jwp_log_bytes',
    'Log size in memory, including 256 bytes of overhead per entry',
    ({ status }) => status.log.bytes,
  )
  counter(
    'jwp_log_dropped_entries_total',
    'Log entries removed by retention',
    ({ status }) => status.log.first - 1,
  )
  gauge(
    'jwp_pending_entries',
    'Entries from this subtree waiting for a log index',
    ({ figures }) => figures.queueEntries,
  )
  gauge(
    'jwp_pending_bytes',
    'Size of the entries waiting for a log index',
    ({ figures }) => figures.queueBytes,
  )
  gauge(
    'jwp_unstored_bytes',
    'Bytes queued for writing to disk (--data)',
    ({ figures }) => figures.unstoredBytes,
  )
  gauge(
    'jwp_disk_stalled',
    '1 while the disk has exceeded --disk-timeout and has not recovered',
    ({ status }) => Number(status.diskStalled),
  )
  gauge('jwp_users', 'Registered users', ({ status }) => status.users)
  gauge('jwp_users_online', 'Users online in the cluster', ({ status }) => status.online)
  gauge('jwp_publishers', 'Publisher sessions tracked for deduplication', ({ status }) => status.publishers)
  gauge(
    'jwp_presence_rows',
    'Users and devices with a stored log position',
    ({ figures }) => figures.presenceRows,
  )
  gauge('jwp_retained_topics', 'Topics with a retained message', ({ figures }) => figures.retainedTopics)
  gauge('jwp_retained_bytes', 'Size of retained messages in memory', ({ figures }) => figures.retainedBytes)
  gauge(
    'jwp_history_bytes',
    'Size of the messages kept beyond the log, and of their topics',
    ({ status }) => status.history?.bytes ?? 0,
  )
  gauge('jwp_history_messages', 'Messages kept beyond the log', ({ status }) => status.history?.messages ?? 0)
  gauge(
    'jwp_history_capacity_bytes',
    'Size limit of the history',
    ({ status }) => status.history?.capacity ?? 0,
  )
  gauge(
    'jwp_history_to_copy_ratio',
    'Share of a running history copy that is left',
    ({ status }) => status.history?.toCopy ?? 0,
  )
  gauge(
    'jwp_history_missing_ranges',
    'Ranges of history that no reachable server has',
    ({ status }) => status.history?.missing ?? 0,
  )
}

function describeClients({ gauge, counter }: Figures): void {
  gauge('jwp_clients', 'Connected clients', ({ status }) => status.clients)
  gauge('jwp_mqtt_clients', 'Connected MQTT clients', ({ figures }) => figures.mqtt.connections)
  gauge(
    'jwp_mqtt_sessions',
    'MQTT sessions in the cluster, connected or offline',
    ({ figures }) => figures.mqtt.sessions,
  )
  counter(
    'jwp_mqtt_dropped_total',
    'MQTT publishes and wills dropped because of an ACL, their size or their topic',
    ({ figures }) => figures.mqtt.refused,
  )
  counter(
    'jwp_mqtt_unretained_total',
    'MQTT publishes and wills that were delivered, but found no room in the retained store',
    ({ figures }) => figures.unretained,
  )
  gauge(
    'jwp_clients_limit',
    'Limit on logged-in clients (--max-clients); 0 means unlimited',
    ({ status }) => status.maxClients ?? 0,
  )
  gauge(
    'jwp_clients_waiting_for_a_place',
    'Authenticated clients waiting for a connection slot',
    ({ figures }) => figures.waitingClients,
  )
  gauge(
    'jwp_servers_starting',
    '1 while this server is starting another one (--autoscale)',
    ({ figures }) => figures.startingServers,
  )
  gauge(
    'jwp_blocked_clients',
    'Slow subscribers with a full send buffer',
    ({ figures }) => figures.blockedClients,
  )
  gauge(
    'jwp_slowed_publishers',
    'Publishers paused by backpressure',
    ({ figures }) => figures.slowedPublishers,
  )
  counter(
    'jwp_gaps_told_total',
    'Gap notices sent to clients that resumed beyond log retention',
    ({ figures }) => figures.gapsSent,
  )
  counter(
    'jwp_activities_missed_total',
    'Messages reported as missed in gap notices',
    ({ figures }) => figures.activitiesMissed,
  )
  counter(
    'jwp_redirected_clients_total',
    'Clients redirected at login to a less loaded server',
    ({ figures }) => figures.redirectedClients,
  )
  counter(
    'jwp_moved_clients_total',
    'Connected clients moved by rebalancing',
    ({ figures }) => figures.movedClients,
  )
  counter(
    'jwp_messages_in_total',
    'Messages published by clients of this server',
    ({ figures }) => figures.activitiesIn,
  )
  counter(
    'jwp_messages_out_total',
    'Messages delivered, counted once per recipient',
    ({ figures }) => figures.activitiesOut,
  )
  counter('jwp_client_lines_in_total', 'Lines read from clients', ({ counters }) => counters.linesIn)
  counter(
    'jwp_client_bytes_out_total',
    'Bytes of deliveries written to clients',
    ({ counters }) => counters.bytesOut,
  )
  counter('jwp_client_writes_total', 'Buffers written to clients', ({ counters }) => counters.writes)
  gauge(
    'jwp_client_unsent_bytes',
    'Bytes buffered in this process for sending to clients',
    ({ counters }) => counters.unsentBytes,
  )
  gauge(
    'jwp_waiting_hashes',
    'Logins and registrations waiting for password hashing or an authentication provider',
    ({ counters, figures }) => counters.waitingHashes + figures.waitingLogins,
  )
  counter('jwp_password_hashes_total', 'Password hashes computed', ({ counters }) => counters.hashes)
}
