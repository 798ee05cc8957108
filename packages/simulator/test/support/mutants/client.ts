/** The client library's connection and subscriptions. */
import type { Mutant } from './mutant.js'

export const clientMutants: readonly Mutant[] = [
  {
    title: 'a client does not extend its connect timeout after a server failed to answer',
    file: 'client/dist/core/server-search.js',
    from: 'this.#connectLimits.timedOut(phase.endpoint);',
    to: '',
    in: 'a-client-connects-over-a-link-with-a-one-second-round-trip.json',
  },
  {
    title: 'a client disconnects from a server that sends an oversized line',
    file: 'client/dist/core/receiving.js',
    from: 'this.#skipUnreadable(place, info);\n    }',
    to: 'search.leave(info);\n    }',
    in: 'processes',
  },
  {
    title: 'a client reports the same oversized message as missed repeatedly',
    file: 'client/dist/core/receiving.js',
    from: 'progress.isNew(place) && !readFlow.hasSkipped',
    to: '!readFlow.hasSkipped',
    in: 'all',
  },
  {
    title: 'a resent message loses its properties',
    file: 'client/dist/core/own-messages.js',
    from: '...(properties && { properties })',
    to: '...(properties && id > this.#sentBeforeUpTo && { properties })',
    in: 'processes',
    breaks: 'requests keep their properties',
  },
  {
    title: 'a client does not resend its filters at the next login',
    file: 'client/dist/core/own-filters.js',
    from: 'return [...this.#sent];',
    to: 'return [];',
    in: 'processes',
  },
  {
    title: "a subscription goes live although its replay overflowed the client's buffer",
    file: 'client/dist/core/subscribing.js',
    from: 'this.#openings.replayed(!this.#needs.readFlow.hasSkipped)',
    to: 'this.#openings.replayed(true)',
    in: 'processes',
  },
]
