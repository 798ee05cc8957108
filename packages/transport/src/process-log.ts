/** The log of a server or a clock: readable lines or JSON, through winston. Never written per message. */
import { createLogger, format, transports, type Logger } from 'winston'
import { LogSink, type LogTarget } from './log-sink.js'

export interface LogSettings {
  /** One JSON object per line instead of readable lines. */
  readonly json?: boolean
  /** Only warnings and errors. */
  readonly quiet?: boolean
  /** No log at all, for tests and for programs that embed a server or a clock. */
  readonly silent?: boolean
  /** Where the lines go (default: stderr). */
  readonly stream?: LogTarget | undefined
}

export class ProcessLog {
  readonly #logger: Logger
  readonly #fieldsOf: (details: object) => object
  #closed: Promise<void> | undefined

  /**
   * @param readable formats the part of a readable line that follows its time
   * @param fieldsOf turns a record's details into its JSON fields
   */
  constructor(
    settings: LogSettings,
    readable: (level: string, message: string) => string,
    fieldsOf = (details: object): object => details,
  ) {
    this.#fieldsOf = fieldsOf
    const line = format.printf(
      ({ timestamp, level, message }) =>
        `${String(timestamp).slice(11, 23)} ${readable(level, String(message))}`,
    )
    this.#logger = createLogger({
      level: settings.quiet === true ? 'warn' : 'info',
      silent: settings.silent === true,
      format: format.combine(format.timestamp(), settings.json === true ? format.json() : line),
      // Set `eol`, because winston ends lines with CRLF on Windows, and `LogSink` would escape the CR.
      transports: [
        new transports.Stream({ stream: new LogSink(settings.stream ?? process.stderr), eol: '\n' }),
      ],
    })
  }

  info(message: string, details: object = {}): void {
    this.#write('info', message, details)
  }

  warn(message: string, details: object = {}): void {
    this.#write('warn', message, details)
  }

  error(message: string, details: object = {}): void {
    this.#write('error', message, details)
  }

  /** A signal handler may still log after `close`, when winston would throw. */
  #write(level: 'info' | 'warn' | 'error', message: string, details: object): void {
    if (this.#closed === undefined) this.#logger.log(level, message, this.#fieldsOf(details))
  }

  /** Resolves when every line has been handed to the stream; a process that exits earlier loses lines. */
  close(): Promise<void> {
    this.#closed ??= new Promise((resolve) => {
      this.#logger.once('finish', resolve)
      this.#logger.end()
    })
    return this.#closed
  }
}
