/** The settings in force, and what SIGHUP does: it rereads the configuration file, and then the files that it names. */
import { withOrigins, type Configuration } from '../config/configuration.js'
import { isPath, type GivenValues } from '../config/given-value.js'
import { valuesOf, type FlagRecord } from '../config/merge-sources.js'
import { serviceOptions } from '../config/services.js'
import { CliFailure } from '../failure/cli-failure.js'
import { isPipe, type Reloadable } from '../config/renewals.js'

export interface ProcessLog {
  note(info: string): void
  warn(info: string): void
}

/**
 * Logged on SIGHUP if there are no files to reload. The process keeps running, so that it survives a closed terminal.
 */
const nothingToRead = 'SIGHUP ignored: use SIGTERM to stop this process'

export class LiveConfiguration {
  #given: GivenValues

  /** @param check throws if the process could not start with these settings */
  constructor(
    readonly first: Configuration,
    private readonly check: (flags: FlagRecord) => unknown,
  ) {
    this.#given = first.given
  }

  get given(): GivenValues {
    return this.#given
  }

  /** Call once the process has a log. @returns the handler of SIGHUP */
  started(log: ProcessLog, reloadables: readonly Reloadable[]): () => void {
    for (const warning of this.first.warnings) log.warn(warning)
    const hasFiles = reloadables.length > 0 || this.first.reread !== undefined
    return () => (hasFiles ? this.#reload(log, reloadables) : log.note(nothingToRead))
  }

  #reload(log: ProcessLog, reloadables: readonly Reloadable[]): void {
    let changes: Changes = { applied: new Map(), pending: [] }
    let fileError: string | undefined
    try {
      changes = this.#adoptFile(reloadables) ?? changes
    } catch (error) {
      fileError = withAdvice(error)
    }
    const flags = valuesOf(this.#given)
    const renewed: string[] = []
    for (const part of reloadables) {
      const keys = changes.applied.get(part) ?? []
      try {
        if (part.renew(flags))
          renewed.push(keys.length === 0 ? part.what : `${part.what} (${keys.join(', ')})`)
      } catch (error) {
        log.warn(`SIGHUP: ${part.what} not reloaded: ${(error as Error).message}`)
      }
    }
    // Warn only after the loop above has reopened the log file, or the warning would go to the rotated file.
    if (fileError !== undefined) log.warn(`SIGHUP: the configuration not reloaded: ${fileError}`)
    if (changes.pending.length > 0) log.warn(`SIGHUP: restart to apply ${changes.pending.join(', ')}`)
    const unchanged = `nothing changed${changes.pending.length > 0 ? ' that applies without a restart' : ''}`
    log.note(`SIGHUP: ${renewed.length === 0 ? unchanged : `reloaded ${renewed.join(', ')}`}`)
  }

  /** Adopts every change that needs no restart, or none. @throws Error if the file is invalid */
  #adoptFile(reloadables: readonly Reloadable[]): Changes | undefined {
    const next = this.first.reread?.()
    if (next === undefined) return undefined
    const changed = this.#changedIn(next)
    if (changed.length === 0) return undefined
    try {
      const applied = new Map(
        reloadables.map((part) => [
          part,
          (part.follows?.(next.flags) ?? []).filter((key) => changed.includes(key)),
        ]),
      )
      const keys = [...applied.values()].flat()
      const given = new Map([
        ...[...this.#given].filter(([key]) => !keys.includes(key)),
        ...[...next.given].filter(([key]) => keys.includes(key)),
      ])
      // Validate both the complete new settings, which the next start will use, and the partly updated ones that apply
      // until then.
      for (const flags of [next.flags, valuesOf(given)]) if (!this.#namesPipe(flags)) this.check(flags)
      this.#given = given
      return { applied, pending: changed.filter((key) => !keys.includes(key)) }
    } catch (error) {
      throw withOrigins(error, next)
    }
  }

  #changedIn({ service, given }: Configuration): string[] {
    return serviceOptions[service].flatMap(({ flag, kind, default: byDefault }) => {
      const unset = byDefault ?? (kind.placeholder === undefined ? false : undefined)
      const [before, after] = [this.#given, given].map((each) =>
        JSON.stringify(each.get(flag)?.value ?? unset),
      )
      return before === after ? [] : flag
    })
  }

  #namesPipe(flags: FlagRecord): boolean {
    return serviceOptions[this.first.service].some(
      (option) => isPath(option, '') && option.flag !== 'log-file' && isPipe(flags[option.flag]),
    )
  }
}

interface Changes {
  /** The changed keys that each part applies. */
  readonly applied: ReadonlyMap<Reloadable, readonly string[]>
  /** The changed keys that need a restart. */
  readonly pending: readonly string[]
}

const withAdvice = (error: unknown): string =>
  error instanceof CliFailure && error.advice?.startsWith('did you mean') === true
    ? `${error.message}; ${error.advice}`
    : (error as Error).message
