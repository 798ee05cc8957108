/** Requests that every node answers once. A node that leaves is no longer awaited. */
import { randomUUID } from 'node:crypto'
import { probeEveryMs } from './silent-nodes.js'

interface Request {
  readonly answers: Map<string, unknown[]>
  /** The nodes that were running when the request was logged; undefined until it returns from the log. */
  expected?: string[]
  /** The nodes that started after the request and may never see it; undefined until it returns from the log. */
  latecomers?: Set<string>
  /** The only node that is awaited. */
  readonly only: string | undefined
  end(error: Error | null): void
}

export type Done = (error: Error | null, answers: ReadonlyMap<string, unknown[]>) => void

export class Requests {
  readonly open = new Map<string, Request>()

  /** @param onSlow is told repeatedly which nodes a request still awaits */
  constructor(
    private readonly nodes: (only?: string) => Set<string>,
    private readonly onSlow: (nodes: readonly string[]) => void,
  ) {}

  /** @param publish resolves once this node has applied the request. @returns the request's id */
  ask(publish: (id: string) => Promise<unknown>, timeoutMs: number, done: Done, only?: string): string {
    const id = randomUUID()
    const reportSlow = (): void => request.expected && this.onSlow(this.#missing(request))
    const slowTimer = setInterval(reportSlow, probeEveryMs)
    const timer = setTimeout(() => {
      reportSlow()
      request.end(new Error(`timeout reached: missing ${this.#missing(request).length} responses`))
    }, timeoutMs)
    const request: Request = {
      answers: new Map(),
      only,
      end: (error) => {
        clearTimeout(timer)
        clearInterval(slowTimer)
        if (this.open.delete(id)) process.nextTick(done, error, request.answers)
      },
    }
    this.open.set(id, request)
    publish(id).then(
      () => {
        request.expected = [...this.nodes()]
        this.check(request)
      },
      (error: Error) => request.end(error),
    )
    return id
  }

  logged(id: string): void {
    const request = this.open.get(id)
    if (request !== undefined) request.latecomers = new Set()
  }

  started(node: string): void {
    for (const request of this.open.values()) if (request.latecomers?.add(node)) this.check(request)
  }

  answered(id: string, node: string, values: unknown[]): void {
    const request = this.open.get(id)
    if (request?.answers.set(node, values)) this.check(request)
  }

  check(request: Request): void {
    if (request.expected !== undefined && this.#missing(request).length === 0) request.end(null)
  }

  #missing({ expected, answers, latecomers, only }: Request): string[] {
    const nodes = this.nodes(only)
    return (expected ?? [...nodes]).filter(
      (node) => nodes.has(node) && !answers.has(node) && !latecomers?.has(node) && node === (only ?? node),
    )
  }
}
