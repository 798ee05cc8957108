/** The pages that were read last. A consumer group reads a few jobs at a time, and would parse a page for each. */
import type { Posting, StoredRecord, Window } from './record.js'
import type { Segment } from './segment.js'

type Parsed = readonly [Window, readonly StoredRecord[]]

const maxPages = 4
/** Pages with a message this large are read too seldom to be worth their memory. */
const maxPageBytes = 262_144

export class RecentPages {
  /** The newest last. */
  #pages: Parsed[] = []

  read(segment: Segment, page: Posting): Parsed {
    const known = this.#pages.find(
      ([window]) =>
        window.segment === segment.id && window.offset === page.offset && window.bytes.length === page.length,
    )
    if (known !== undefined) return known
    const parsed = segment.readPage(page)
    if (page.length <= maxPageBytes) this.#pages = [...this.#pages, parsed].slice(-maxPages)
    return parsed
  }
}
