/** Names and signatures of release fe26327, kept for programs that were written against it. */
import { ClientCore as CurrentCore } from './client-core.js'
import type { ClientEffect } from './effects.js'
import type { ClientInput } from './inputs.js'
import { defaultClientLimits, type ClientLimits, type ClientOptions } from './options.js'

/** @deprecated Pass all of `ClientOptions`. */
type FirstOptions = Pick<
  ClientOptions,
  'seeds' | 'username' | 'secret' | 'ackLevel' | 'presence' | 'seed'
> & {
  readonly limits: Omit<ClientLimits, 'connectAtMostMs'>
}

const firstEffects: Partial<Record<ClientEffect['type'], ClientEffect>> = {
  pause: { type: 'hold' },
  resume: { type: 'release' },
}

/**
 * The client's state machine, with backward compatibility. Options without `holder` mark a caller written for an older
 * release, which gets the effects `pause` and `resume` under their old names, `hold` and `release`.
 */
export class ClientCore extends CurrentCore {
  readonly #hasFirstDriver: boolean

  constructor(options: ClientOptions | FirstOptions) {
    super('holder' in options ? options : completed(options))
    this.#hasFirstDriver = !('holder' in options)
  }

  override handle(input: ClientInput, nowMs: number): readonly ClientEffect[] {
    const effects = super.handle(input, nowMs)
    return this.#hasFirstDriver ? effects.map((effect) => firstEffects[effect.type] ?? effect) : effects
  }
}

function completed(options: FirstOptions): ClientOptions {
  const limits = { ...defaultClientLimits, ...options.limits }
  const holder = `seed-${options.seed}`
  return { broadcasts: true, device: undefined, window: undefined, holder, ...options, limits }
}
