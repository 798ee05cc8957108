import { CliFailure } from '../failure/cli-failure.js'
import type { EndRequest } from './end-request.js'

/** @throws CliFailure when a command was stopped before its `--count`: a script must not take that for success */
export function checkCount(request: EndRequest | undefined, printed: number, count: number): void {
  if (request === undefined || request === 'reader gone' || printed >= count || count === Infinity) return
  throw CliFailure.failed(`stopped after ${printed} of ${count} messages (${request})`)
}
