/** The flags of the commands that print a paged list. */
import { pageLimits } from '@jwp/protocol/internal'
import { count, defineOptions, text, toggle } from '@jwp/protocol/options'

export const listOptions = defineOptions({
  reverse: { flag: 'reverse', kind: toggle, help: 'Reverse the order' },
  limit: {
    flag: 'limit',
    kind: count('rows'),
    min: 1,
    max: pageLimits.max,
    otherwise: String(pageLimits.default),
    help: 'Number of rows on a page',
  },
  cursor: {
    flag: 'cursor',
    kind: text('<cursor>'),
    otherwise: 'none',
    help: 'Continue after the page that printed this cursor; repeat its other flags',
  },
  all: { flag: 'all', kind: toggle, help: 'Fetch all pages' },
  json: { flag: 'json', kind: toggle, help: 'Print the result as a JSON object' },
})
