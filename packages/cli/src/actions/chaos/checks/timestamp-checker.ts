/**
 * Continuously requests timestamps from every replicated clock. Checks that none is issued twice, and that each exceeds
 * all those received before it was requested. Unlike a server, it does not send its highest timestamp as a lower bound,
 * so the clocks must ensure this by themselves.
 */
import { clockProtocolVersions, timestampAtUnixMs, type ClockMessage, type Endpoint } from '@jwp/protocol'
import { dialLink, type Link } from '@jwp/transport'

export interface TimestampCheckerOptions {
  readonly askEveryMs: number
  /**
   * How far ahead of the wall clock the first request pushes the timestamps. Otherwise a leader would run out of
   * reserved timestamps just as its lease expires, which would hide a broken lease check.
   */
  readonly aheadMs: number
}

const count = 16
/** Limit on unanswered requests per clock, in case a clock hangs. */
const maxOpen = 50
const mostFaults = 20

export class TimestampChecker {
  readonly grants: { readonly start: number; readonly end: number; readonly place: string }[] = []
  readonly #faults: string[] = []
  readonly #stops: (() => void)[] = []
  readonly #options: TimestampCheckerOptions
  #highest = 0
  #nonce = 0

  constructor(clocks: readonly Endpoint[], options: TimestampCheckerOptions) {
    this.#options = options
    for (const clock of clocks) this.#poll(clock)
  }

  stop(): void {
    for (const stop of this.#stops.splice(0)) stop()
  }

  /** Stops polling and returns the violations found. */
  judge(): string[] {
    this.stop()
    const sorted = [...this.grants].sort((a, b) => a.start - b.start)
    const twice = sorted.filter((grant, i) => i > 0 && grant.start <= sorted[i - 1]!.end)
    const doubles = twice.map(({ start, place }) => `${start} was issued twice, last by ${place}`)
    return [...this.#faults, ...doubles].slice(0, mostFaults)
  }

  #poll({ hostname, port }: Endpoint): void {
    const place = `${hostname}:${port}`
    let link: Link | undefined
    let isDialling = false
    let cancel = (): void => undefined
    /** By nonce, the highest timestamp known when each pending request was sent. */
    const open = new Map<number, number>()
    const dial = (): void => {
      isDialling = true
      const attempt = dialLink(
        { host: hostname, port },
        {
          onOpen: (opened) => {
            isDialling = false
            link = opened
            opened.onMessages = (messages) => {
              for (const message of messages) this.#handle(message as ClockMessage, place, open)
            }
            opened.onClosed = () => {
              link = undefined
              open.clear()
            }
          },
          onFailure: () => {
            isDialling = false
          },
        },
      )
      cancel = () => {
        attempt.cancel()
      }
    }
    const { askEveryMs, aheadMs } = this.#options
    const ahead = aheadMs === 0 ? 0 : timestampAtUnixMs(Date.now() + aheadMs)
    const timer = setInterval(() => {
      if (link === undefined) {
        if (!isDialling) dial()
        return
      }
      if (open.size >= maxOpen) return
      const nonce = ++this.#nonce
      open.set(nonce, this.#highest)
      link.send({
        type: 'TIME',
        versions: clockProtocolVersions,
        nonce,
        count,
        atLeast: this.#highest === 0 ? ahead : 0,
      })
      link.flush()
    }, askEveryMs)
    this.#stops.push(() => {
      clearInterval(timer)
      cancel()
      link?.close()
    })
  }

  #handle(message: ClockMessage, place: string, open: Map<number, number>): void {
    const knownBefore = open.get(message.nonce)
    open.delete(message.nonce)
    if (message.type !== 'GRANT' || knownBefore === undefined) return
    const { start } = message
    const end = start + message.count - 1
    if (start <= knownBefore)
      this.#faults.push(`${place} issued ${start} to a client that had already seen ${knownBefore}`)
    this.grants.push({ start, end, place })
    this.#highest = Math.max(this.#highest, end)
  }
}
