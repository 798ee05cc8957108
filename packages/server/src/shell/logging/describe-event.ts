/**
 * Formats server events as log messages for operators. The wording may change, so programs should read the fields of
 * the JSON log instead.
 *
 * Servers are shown by name (host:port unless `--name` is set). The incarnation, which changes at each start, is only
 * in the fields.
 */
import { describeLoss } from '@jwp/protocol/internal'
import type { ServerEvent } from '@jwp/server/core'
import type { EventClient } from '../../core/base/events.js'

export function describeEvent(event: ServerEvent): string {
  switch (event.event) {
    case 'became-root':
      return `became root, term ${event.epochNumber}: this server orders all messages`
    case 'became-child':
      return `attached to ${nameIn(event.parent)}`
    case 'orphaned':
      return `lost its parent${event.parent === undefined ? '' : ` ${nameIn(event.parent)}`} (${event.why}): looking for a new parent`
    case 'users-gone':
      return `server ${nameIn(event.server)} left the cluster: marking its users offline`
    case 'child-joined':
      return `child ${nameIn(event.child)} joined${event.size > 1 ? `, with ${servers(event.size - 1)} below it` : ''}`
    case 'child-lost':
      return `lost child ${nameIn(event.child)} (${event.why})`
    case 'copying-history':
      return `copying the history of ${plural(event.entries, 'log entry', 'log entries')} from other servers`
    case 'history-copied':
      return `copied ${event.bytes} bytes of history${event.missing > 0 ? `; ranges still missing: ${event.missing}` : ''}`
    case 'merging':
      return `found a tree with a longer log or more servers: merging into its root ${nameIn(event.withRoot)}`
    case 'clients-moved':
      return `rebalanced ${plural(event.count, 'client')} to ${event.to}`
    case 'entries-cut':
      return `log diverged from the root's at index ${event.from}: truncated ${plural(event.count, 'entry', 'entries')}; affected messages are resent and get a new index`
    case 'history-lost':
      return `the log overflowed during a partition: ${plural(event.count, 'message')} from ${plural(event.publishers, 'publisher')} cannot be replicated to the other servers (raise --retention-bytes)`
    case 'messages-replaced':
      return `lost ${plural(event.count, 'message')}: during a partition, two clients used the same session and sequence numbers (clients that send a holder ID are numbered separately)`
    case 'clock-lost':
      return `clock unreachable (${event.info}): falling back to hybrid time`
    case 'clock-back':
      return 'clock connection restored'
    case 'not-committing':
      return `not committing: ${event.info}`
    case 'committing':
      return 'committing: clients are served'
    case 'calendar-jumped':
      return event.byMs > 0
        ? `wall clock jumped forward by ${formatDuration(event.byMs)} (suspend or time change): hybrid time follows it`
        : `wall clock jumped back by ${formatDuration(-event.byMs)}: hybrid time is unaffected`
    case 'time-differs':
      return `clock skew: the wall clock is ${formatDuration(Math.abs(event.aheadMs))} ${event.aheadMs > 0 ? 'ahead of' : 'behind'} log time; check time synchronisation`
    case 'parent-unreachable':
      return `cannot join ${event.host}:${event.port} (${event.info}): retrying`
    case 'asking-remembered':
      return event.named === undefined
        ? `rejoining the cluster: contacting ${servers(event.count)} from the previous run`
        : `${event.named} is unreachable: also contacting ${servers(event.count)} from the previous run`
    case 'remembered-left-alone':
      return `ignoring ${servers(event.count)} from the previous run: without -rp or --data, this server starts a new cluster`
    case 'parent-says-nothing':
      return `no JWP handshake from ${event.host}:${event.port} after ${formatDuration(event.forMs)}: treating it as down`
    case 'refused':
      return `${event.by} rejected the join request: ${refusalReasons[event.why] ?? event.why}`
    case 'late-timers':
      return `process stalled for ${event.lateMs} ms (CPU overload, suspend or SIGSTOP): peers may time it out`
    case 'login':
      return `${event.username} logged in${event.device === undefined ? idOf(event) : `, device ${event.device}`}${sourceOf(event)}`
    case 'disconnect':
      return `${event.username} disconnected${idOf(event)}${sourceOf(event)}: ${event.reason}: ${event.info}`
    case 'subscription-refused':
      return `${event.username} was refused a subscription${idOf(event)}${sourceOf(event)}: ${event.reason}: ${JSON.stringify(event.filter)} (${plural(event.count, 'filter')})`
    case 'client-events-suppressed':
      return `suppressed more client events in the last ${formatDuration(event.forMs)}: ${Object.entries(
        event.counts,
      )
        .map(([kind, count]) => `${count} ${kind}`)
        .join(', ')}`
    case 'client-silent':
      return `client of ${event.username} timed out after ${formatDuration(event.forMs)}`
    case 'disk-stalled':
      return `the disk has completed no write for ${event.forMs} ms (--disk-timeout): handing this server's work to others until it recovers`
    case 'disk-recovered':
      return 'the disk has recovered: accepting clients and children again'
    case 'disk-failed':
      return `disk failed: ${event.info}`
    case 'starting-server':
      return `autoscaling: starting a server because ${event.servers === 1 ? 'this one is' : `all ${event.servers} are`} full`
    case 'server-came':
      return `autoscaling: ${event.newcomer} joined after ${Math.round(event.afterMs)} ms`
    case 'start-failed':
      return `autoscaling failed to start a server: ${event.info}`
    case 'at-most-servers':
      return `autoscaling limit reached (--autoscale-max): ${event.servers === 1 ? 'the only server is' : `all ${event.servers} servers are`} full`
    case 'idle':
      return event.clients === 0
        ? `no clients for ${formatDuration(event.forMs)}: shutting down`
        : `underused for ${formatDuration(event.forMs)}: shutting down and moving ${plural(event.clients, 'client')} to other servers`
    case 'kept-as-last':
      return `idle for ${formatDuration(event.forMs)}, but staying up: the last server holds the only copy of the cluster's data`
    case 'draining':
      return `draining: moving clients to other servers${event.children === 0 ? '' : `, and ${plural(event.children, 'child', 'children')} to another parent`}`
    case 'stepping-down':
      return 'stepping down as root'
    case 'drained':
      return 'drained: no clients or children left, safe to stop'
    case 'drain-ended':
      return 'drain cancelled: accepting clients and children again'
    case 'leaving':
      return 'leaving the cluster'
    case 'messages-lost': {
      const { what, why } = describeLoss(event)
      return `${what}${event.of ? `, starting with ${JSON.stringify(event.of)}` : ''}: ${why} (${event.kind}, ${event.cause})`
    }
    case 'warning':
      return event.info
  }
}

const idOf = ({ clientId }: EventClient): string =>
  clientId === undefined ? '' : `, client id ${JSON.stringify(clientId)}`

const sourceOf = ({ protocol, address }: EventClient): string =>
  address === undefined ? '' : ` (${protocol} from ${address})`

/** Explanations of the reasons in REFUSE. */
const refusalReasons: Readonly<Record<string, string>> = {
  cycle: 'it is a descendant of this server',
  orphan: 'it has no parent itself',
  busy: 'it is merging into another tree',
  full: 'it has reached its child limit (--max-children)',
  taken: "this server's name is already in use in that cluster",
  senior: 'this server holds the only copy of some messages, so that cluster joins it instead',
}

/** `name#incarnation` → name. */
function nameIn(id: string): string {
  const end = id.lastIndexOf('#')
  return end === -1 ? id : id.slice(0, end)
}

function plural(count: number, one: string, more = `${one}s`): string {
  return `${count} ${count === 1 ? one : more}`
}

function servers(count: number): string {
  return plural(count, 'server')
}

function formatDuration(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)} ms`
  const seconds = Math.round(ms / 1_000)
  if (seconds < 120) return `${seconds} s`
  return seconds < 7_200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`
}
