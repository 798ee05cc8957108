/**
 * An operator's query may visit every client or topic, so it runs in small steps between turns. It changes nothing, and
 * must cope with whatever has changed after each `yield`. The shell times the steps, so `Steps` are a job too.
 */
export type Job<Result> = Generator<unknown, Result, void>

/**
 * The most messages and history rows that one query may read, enough for a log of the default size. Beyond that the
 * query uses index totals, so that a large backlog cannot make it time out.
 */
export const maxReads = 250_000

const itemsPerStep = 64

/** Visits the items, pausing regularly. Suitable for work that takes about a microsecond per item. */
export function* forEach<Item>(items: Iterable<Item>, visit: (item: Item) => void): Job<void> {
  let count = 0
  for (const item of items) {
    visit(item)
    if (++count % itemsPerStep === 0) yield
  }
}
