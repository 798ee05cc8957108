/** Tracks operators' requests until the core answers them. A change takes effect once it is committed. */
import type { ServerEffectOf, ServerInput } from '@jwp/server/core'

export type OperatorAnswer = readonly [code: number, answer: object]

type WithoutRequest<Input> = Input extends { request: number } ? Omit<Input, 'request'> : never

/** How long to wait for the commit, in milliseconds. Nothing is committed while the tree is healing. */
const withinMs = 10_000

export class OperatorRequests {
  readonly #waiting = new Map<number, (answer: OperatorAnswer) => void>()
  #count = 0

  constructor(
    private readonly handle: (input: ServerInput) => void,
    private readonly unreached: () => readonly string[] | undefined,
  ) {}

  /** Submits an operator's request to the core, and resolves with the answer that has the same request number. */
  ask(input: WithoutRequest<ServerInput>): Promise<OperatorAnswer> {
    const request = ++this.#count
    return new Promise((resolve) => {
      const answer = (result: OperatorAnswer): void => {
        clearTimeout(timer)
        this.#waiting.delete(request)
        resolve(result)
      }
      const timer = setTimeout(
        () => answer([503, { error: 'the change is not committed yet: it may still take effect' }]),
        withinMs,
      ).unref()
      this.#waiting.set(request, answer)
      this.handle({ ...input, request })
    })
  }

  answered({ request, index, count, info }: ServerEffectOf<'answer-operator'>): void {
    const unreached = index === undefined ? undefined : this.unreached()
    this.#waiting.get(request)?.(
      info === undefined ? [200, { index, count, unreached }] : [409, { error: info }],
    )
  }
}
