/** The server's log. */
import { visibleText } from '@jwp/protocol'
import { besideOwnFields, type ServerEvent } from '@jwp/server/core'
import { ProcessLog, type LogSettings } from '@jwp/transport/internal'
import { describeEvent } from './describe-event.js'

export type ServerLogSettings = LogSettings

export class ServerLog extends ProcessLog {
  constructor(name: string, settings: ServerLogSettings = {}) {
    super(
      settings,
      (level, message) => readable(name, level, message),
      (details) => ({ ...besideOwnFields(details), server: name }),
    )
  }

  event(event: ServerEvent): void {
    this[alarming.has(event.event) ? 'warn' : 'info'](describeEvent(event), event)
  }
}

const alarming = new Set<ServerEvent['event']>([
  'orphaned',
  'child-lost',
  'clock-lost',
  'not-committing',
  'calendar-jumped',
  'time-differs',
  'parent-unreachable',
  'parent-says-nothing',
  'refused',
  'late-timers',
  'disk-stalled',
  'start-failed',
  'at-most-servers',
  'history-lost',
  'messages-lost',
  'warning',
])

function readable(server: string, level: string, message: string): string {
  // Only a stack trace keeps its lines, indented so that none of them can pass for a record.
  const lines = level === 'error' ? message.split(/\n(?= +at )/) : [message]
  const text = lines.map(visibleText).join('\n')
  return `${level === 'info' ? ' ' : level === 'warn' ? '!' : 'E'} ${visibleText(server)}  ${text}`
}
