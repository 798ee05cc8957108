/** A standalone clock server, which stores the upper bound on its issued timestamps in a file. */
import { clusterRecordShape } from '@jwp/protocol/internal'
import { existsSync } from 'node:fs'
import { ClockCore, defaultClockCoreOptions, type ClockEffect, type ClockInput } from '@jwp/clock-server/core'
import { nodeAlarmClock } from '@jwp/lines'
import { MachineDriver } from '@jwp/protocol'
import { LockedByProcess, lockForProcess } from '@jwp/transport'
import PQueue from 'p-queue'
import { CeilingFile, CeilingFileError } from './ceiling-file.js'
import type { Answer, ClientInput, ClockEngine, ClockState } from './clock-engine.js'
import { RecordFile } from './record-file.js'
import { recordListShape, type RecordStores } from './record-keepers.js'

export interface FileClockOptions {
  readonly path: string
  readonly answer: Answer
  /** Called when a write fails. The clock must stop, since the file's content is unknown. */
  readonly onFailure: (info: string) => void
}

export class FileClock implements ClockEngine {
  readonly leadership = undefined
  readonly records: RecordStores
  readonly #options: FileClockOptions
  readonly #disk = new PQueue({ concurrency: 1 })
  readonly #file: CeilingFile
  readonly #core: ClockCore
  readonly #driver: MachineDriver<ClockInput, ClockEffect>
  readonly #unlock: () => void
  /**
   * A warning to log if a clock has used this path before, but the file with its upper bound on timestamps is missing.
   */
  readonly loss: string | undefined

  /** @throws CeilingFileError or a file system error */
  constructor(options: FileClockOptions) {
    this.#options = options
    this.#file = new CeilingFile(options.path)
    const { path } = this.#file
    if (wasLocked(path) && !this.#file.exists) this.loss = missingFileWarning(path)
    this.#unlock = lockFile(path)
    try {
      this.#core = new ClockCore({ ...defaultClockCoreOptions, ceiling: this.#file.read() })
      this.records = {
        single: new RecordFile(`${path}.cluster`, clusterRecordShape, options.onFailure),
        listed: new RecordFile(`${path}.clusters`, recordListShape, options.onFailure),
      }
    } catch (error) {
      this.#unlock()
      throw error
    }
    this.#driver = new MachineDriver<ClockInput, ClockEffect>(this.#core, {
      // Use wall-clock time, so that it is comparable with the upper bound on timestamps that was stored before a
      // restart.
      clock: nodeAlarmClock(Date.now),
      execute: (effects) => {
        for (const effect of effects) this.#execute(effect)
      },
      // `ClockCore` acts only on input, and needs no timer.
      due: () => undefined,
    })
  }

  /**
   * Writes the file once at start-up, to detect an unwritable disk before the first grant. It uses the same queue as
   * later writes, since requests may already be arriving.
   * @throws a file system error
   */
  async checkWritable(): Promise<void> {
    const { ceiling } = this.#core.state
    try {
      await this.#disk.add(() => this.#file.write(ceiling))
    } catch (error) {
      this.#unlock()
      throw error
    }
  }

  get state(): ClockState {
    return this.#core.state
  }

  get about(): object {
    return { file: this.#file.path }
  }

  handle(input: ClientInput): void {
    this.#driver.handle(input)
  }

  async stop(): Promise<void> {
    await this.#disk.onIdle()
    this.#unlock()
  }

  #execute(effect: ClockEffect): void {
    if (effect.type === 'answer') return this.#options.answer(effect.asker, effect.message)
    void this.#disk
      .add(() => this.#file.write(effect.ceiling))
      .then(
        () => {
          this.#driver.handle({ type: 'ceiling-persisted', ceiling: effect.ceiling })
        },
        (error: unknown) => {
          this.#options.onFailure(
            `cannot write the clock file ${this.#file.path}: ${(error as Error).message}`,
          )
        },
      )
  }
}

/**
 * The clock starts with this warning if its file has vanished. Refusing to start would be no safer: servers guard
 * against duplicate timestamps themselves, and would fall back to one machine's time.
 */
const missingFileWarning = (path: string): string =>
  `${path} is missing but was used before: restarting from this host's wall clock. Servers request timestamps above their last one, so their log gets no duplicates; other programs may see a timestamp twice. If you have a copy of the file, stop the clock and restore it`

/**
 * Locks the clock's file, since two clocks that share it could issue the same timestamp.
 * @throws CeilingFileError if another live process holds the lock
 * @returns a function that releases the lock
 */
function lockFile(path: string): () => void {
  try {
    return lockForProcess(path)
  } catch (error) {
    if (!(error instanceof LockedByProcess)) throw error
    throw new CeilingFileError(
      'locked',
      `${error.holder} already runs a clock on ${path}: stop it, or use another --file`,
    )
  }
}

/** Whether a clock has ever used this path. The lock file remains after the clock exits. */
function wasLocked(path: string): boolean {
  return existsSync(`${path}.lock`)
}
