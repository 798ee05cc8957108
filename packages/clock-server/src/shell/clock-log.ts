/** The clock's log: a few lines about its life, readable or JSON. */
import { visibleText } from '@jwp/protocol'
import { LogSink, type LogTarget } from '@jwp/transport'
import { createLogger, format, transports, type Logger } from 'winston'

export interface ClockLogSettings {
  readonly json?: boolean
  readonly quiet?: boolean
  readonly silent?: boolean
  /** Where the lines go; default stderr. */
  readonly stream?: LogTarget | undefined
}

export class ClockLog {
  readonly #logger: Logger
  #closed: Promise<void> | undefined

  constructor(settings: ClockLogSettings = {}) {
    const readable = format.printf(({ timestamp, level, message }) => {
      return `${String(timestamp).slice(11, 23)} ${level === 'info' ? ' ' : '!'} clock  ${visibleText(String(message))}`
    })
    this.#logger = createLogger({
      level: settings.quiet === true ? 'warn' : 'info',
      silent: settings.silent === true,
      format: format.combine(format.timestamp(), settings.json === true ? format.json() : readable),
      transports: [new transports.Stream({ stream: new LogSink(settings.stream ?? process.stderr) })],
    })
  }

  info(message: string, details: object = {}): void {
    this.#write('info', message, details)
  }

  warn(message: string, details: object = {}): void {
    this.#write('warn', message, details)
  }

  error(message: string): void {
    this.#write('error', message, {})
  }

  /** A signal may come in the last milliseconds: nobody writes then, and a logger that has ended would throw. */
  #write(level: 'info' | 'warn' | 'error', message: string, details: object): void {
    if (this.#closed === undefined) this.#logger.log(level, message, details)
  }

  /** Resolves when every line has been handed to the stream. */
  close(): Promise<void> {
    this.#closed ??= new Promise((resolve) => {
      this.#logger.once('finish', resolve)
      this.#logger.end()
    })
    return this.#closed
  }
}
