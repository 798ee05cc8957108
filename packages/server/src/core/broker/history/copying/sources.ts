/** Finds ranges of history in the tree and fetches them, for this server and on behalf of its neighbours. */
import type { LinkId, ServerMessage, ServerMessageOf } from '@jwp/protocol'
import type { ServerOptions } from '../../../options.js'
import type { LinkTable } from '../../../replication/tree/link-table.js'
import type { Archive } from '../archive.js'
import { union, type Range } from '../ranges.js'
import { exportPart, type Part } from './parts.js'

export interface SourcesNeeds {
  readonly options: Pick<ServerOptions, 'disk'>
  readonly links: Pick<LinkTable, 'get' | 'send'>
  readonly archive: Archive
  /** Meanwhile the archive has not been screened, and is offered to no other server. */
  readonly quarantine: { readonly isOn: boolean }
}

export type Offer = Pick<ServerMessageOf<'HISTORY_RANGES'>, 'disk' | 'memory'>
type Wish = Omit<ServerMessageOf<'HISTORY_FETCH'>, 'nonce' | 'type'>

export const noOffer: Offer = { disk: [], memory: [] }

export class Sources {
  readonly #needs: SourcesNeeds
  /** What each neighbour's branch had when it was last asked. */
  readonly #offers = new Map<LinkId, Offer>()
  /** Unanswered requests, by nonce. The loss of a link answers them too. */
  readonly #open = new Map<number, { readonly link: LinkId; readonly then: (part?: Part) => void }>()
  #nonce = 0
  /** Replies that wait for their link to drain. */
  #held: (readonly [LinkId, ServerMessage])[] = []

  constructor(needs: SourcesNeeds) {
    this.#needs = needs
  }

  get hasNeighbours(): boolean {
    return this.#offers.size > 0
  }

  add(link: LinkId): void {
    this.#offers.set(link, noOffer)
  }

  /** @returns whether it was a neighbour */
  remove(link: LinkId): boolean {
    if (!this.#offers.delete(link)) return false
    for (const [nonce, open] of [...this.#open]) if (open.link === link) this.#answered(link, nonce)
    return true
  }

  flood(message: ServerMessage, except?: LinkId): void {
    for (const link of this.#others(except)) this.#needs.links.send(link, message)
  }

  /** Asks all branches but one what they have. */
  survey(then: (offer: Offer) => void, except?: LinkId): void {
    const links = this.#others(except)
    let left = links.length + 1
    const answered = (): void => {
      if (--left > 0) return
      const offers = this.#others(except).map((link) => this.#offers.get(link)!)
      then({ disk: union(...offers.map((it) => it.disk)), memory: union(...offers.map((it) => it.memory)) })
    }
    for (const link of links)
      this.#needs.links.send(link, { type: 'HISTORY_QUERY', nonce: this.#expect(link, answered) })
    answered()
  }

  fetch({ range, disk, omit }: Wish, then: (part?: Part) => void, except?: LinkId): void {
    const link = this.#others(except).find((it) => hasEnd(this.#offers.get(it)![mediumOf(disk)], range))
    if (link === undefined) return then()
    this.#needs.links.send(link, {
      type: 'HISTORY_FETCH',
      nonce: this.#expect(link, then),
      range,
      disk,
      omit,
    })
  }

  /** @returns whether it is a request or reply from a neighbour */
  handle(link: LinkId, message: ServerMessage): boolean {
    const { archive, links, options, quarantine } = this.#needs
    if (!this.#offers.has(link)) return false
    const own = mediumOf(options.disk?.history !== undefined)
    if (message.type === 'HISTORY_QUERY') {
      const { nonce } = message
      this.survey((offer) => {
        links.send(link, {
          type: 'HISTORY_RANGES',
          nonce,
          ...offer,
          [own]: union(offer[own], quarantine.isOn ? [] : archive.coverage),
        })
      }, link)
    } else if (message.type === 'HISTORY_RANGES') {
      this.#offers.set(link, message)
      this.#answered(link, message.nonce)
    } else if (message.type === 'HISTORY_FETCH') {
      const { nonce, range, disk, omit } = message
      const reply = (part?: Part): void => void this.#held.push([link, { type: 'HISTORY_PART', nonce, part }])
      const part =
        own === mediumOf(disk) && !quarantine.isOn ? exportPart(archive, range, new Set(omit)) : undefined
      if (part === undefined) this.fetch(message, reply, link)
      else reply(part)
    } else if (message.type === 'HISTORY_PART') this.#answered(link, message.nonce, message.part)
    else return false
    return true
  }

  flush(): void {
    const { links } = this.#needs
    if (this.#held.length === 0) return
    const isBlocked = (link: LinkId): boolean => links.get(link)?.blockedSinceMs !== undefined
    for (const [link, message] of this.#held) if (!isBlocked(link)) links.send(link, message)
    this.#held = this.#held.filter(([link]) => isBlocked(link))
  }

  #others(except: LinkId | undefined): LinkId[] {
    return [...this.#offers.keys()].filter((link) => link !== except)
  }

  #expect(link: LinkId, then: (part?: Part) => void): number {
    this.#open.set(++this.#nonce, { link, then })
    return this.#nonce
  }

  #answered(link: LinkId, nonce: number, part?: Part): void {
    const open = this.#open.get(nonce)
    if (open?.link !== link) return
    this.#open.delete(nonce)
    open.then(part)
  }
}

const mediumOf = (isDisk: boolean): keyof Offer => (isDisk ? 'disk' : 'memory')

const hasEnd = (ranges: readonly Range[], { epoch, to }: Range): boolean =>
  ranges.some((range) => range.epoch === epoch && range.from < to && to <= range.to)
