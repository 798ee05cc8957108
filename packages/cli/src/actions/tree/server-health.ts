/** A short label for a server's health. */
import type { ServerStatus } from '@jwp/protocol'
import type { Style } from '../../shared/terminal/palette.js'

export interface Health {
  readonly text: string
  readonly style: Style
}

/** Smallest outbound queue that is shown, because a busy server always has a few entries in flight. */
const pendingWorthShowing = 1_000

export function healthOf(status: ServerStatus): Health {
  if (status.leaving) return { text: 'leaving', style: 'yellow' }
  if (status.diskStalled) return { text: 'disk stalled', style: 'red' }
  if (status.draining) return { text: drainLabel(status), style: 'yellow' }
  const { service = 'on', trouble } = status.strict ?? {}
  if (service !== 'on') return { text: `not committing: ${trouble ?? 'starting'}`, style: 'red' }
  if (status.role === 'orphan') return { text: `looking for a parent${waiting(status)}`, style: 'yellow' }
  if (status.clock.refusal !== undefined) return { text: 'clock gives no timestamps', style: 'yellow' }
  if (status.clock.mode === 'hybrid') {
    return { text: `clock ${status.clock.host}:${status.clock.port} unreachable`, style: 'yellow' }
  }
  if (status.role === 'root' && trouble !== undefined) return { text: trouble, style: 'yellow' }
  if (status.pending >= pendingWorthShowing) return { text: `busy${waiting(status)}`, style: 'yellow' }
  const toCopy = status.history?.toCopy ?? 0
  if (toCopy > 0) return { text: `copying history, ${Math.ceil(100 * toCopy)}% left`, style: 'yellow' }
  return { text: 'ok', style: 'green' }
}

/** Distinguishes a finished drain from one in progress. */
const drainLabel = ({ role, clients, children, strict }: ServerStatus): string =>
  role === 'child' && clients === 0 && children.length === 0 && strict?.isNeeded !== true
    ? 'drained'
    : 'draining'

const waiting = (status: ServerStatus) =>
  status.pending > 0 ? `, ${status.pending.toLocaleString('en-US')} pending` : ''
