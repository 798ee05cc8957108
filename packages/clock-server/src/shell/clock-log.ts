/** The clock's log. */
import { visibleText } from '@jwp/protocol'
import { ProcessLog, type LogSettings } from '@jwp/transport/internal'

export type ClockLogSettings = LogSettings

export class ClockLog extends ProcessLog {
  constructor(settings: ClockLogSettings = {}) {
    super(settings, (level, message) => `${level === 'info' ? ' ' : '!'} clock  ${visibleText(message)}`)
  }
}
