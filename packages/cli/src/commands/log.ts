import { count, toggle } from '@jwp/protocol/options'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { exitCodes } from '../shared/failure/exit-codes.js'
import { operatorCommand } from '../shared/access/operator-command.js'
import { operatorOptions } from '../shared/access/operator-options.js'
import { print, printJson } from '../shared/terminal/print.js'

interface Entry {
  readonly place: number
  readonly time: string
  readonly says: string
  readonly kind?: string
  readonly publisher?: string
  readonly topic?: string
  readonly by?: string
}

interface Stretch {
  readonly applied: number
  readonly next: number
  readonly entries: readonly Entry[]
}

const usualCount = 100
const followEveryMs = 250
/** Unanswered requests in a row that end `--follow`. A load balancer sends the next request to another server. */
const maxFailures = 3

export default operatorCommand({
  summary: 'Print the replicated log or the audit log.',
  description:
    'Prints one entry per line: index, time, kind, publisher and truncated content. Servers keep entries for --retention-age. The\nlast 1,000 operator changes are kept longer; --admin shows them.\n\nThe operator token of a local server is found automatically. For a remote server, pass --operator-token and use TLS.\n\nExit codes: 0 done; 1 cannot read the log; 2 usage; 4 wrong token; 5 server unreachable.',
  usage: 'log [--admin | --from <index> --follow] [--json] [flags]',
  examples: {
    'Show the audit log': 'jwp log --admin',
    'Follow new entries': 'jwp log --follow',
  },
  options: {
    port: { ...operatorOptions.port, help: 'Port of the server whose log to read' },
    admin: { flag: 'admin', kind: toggle, help: 'Show the audit log: operator changes and who made them' },
    from: {
      flag: 'from',
      kind: count('entries', '<place>'),
      otherwise: 'the last 100 entries',
      help: 'Start at this log index',
      excludes: ['admin'],
    },
    follow: {
      flag: 'follow',
      char: 'f',
      kind: toggle,
      excludes: ['admin'],
      help: 'Follow new entries until Ctrl-C',
    },
    json: { flag: 'json', kind: toggle, help: 'Print each entry as a line of JSON' },
  },
  advice: 'jwp log',
  async run({ admin, from, follow, json }, server) {
    const show = (entry: Entry): void => (json ? printJson(entry) : print(lineOf(entry)))
    if (admin) {
      const { changes } = await server.ask<{ changes: Entry[] }>('/log?admin')
      changes.forEach(show)
      if (changes.length === 0 && !json) print('the audit log is empty')
      return
    }
    const { endRequests } = await import('../shared/run/end-request.js')
    const requests = endRequests()
    if (from === undefined) {
      const { applied } = await server.ask<Stretch>(`/log?from=${Number.MAX_SAFE_INTEGER}`)
      from = Math.max(0, applied - usualCount + 1)
    }
    for (let failures = 0; !requests.signal.aborted;) {
      let stretch: Stretch
      try {
        stretch = await server.ask(`/log?from=${from}`)
        failures = 0
      } catch (error) {
        const isUnanswered = error instanceof CliFailure && error.exitCode === exitCodes.unreachable
        if (!follow || !isUnanswered || ++failures >= maxFailures) throw error
        await requests.pause(followEveryMs)
        continue
      }
      stretch.entries.forEach(show)
      from = stretch.next
      if (from <= stretch.applied) continue
      if (!follow) break
      await requests.pause(followEveryMs)
    }
    requests.ignore()
  },
})

function lineOf({ place, time, kind, publisher, topic, by, says }: Entry): string {
  const about = topic === undefined ? '' : ` to ${topic}`
  const who =
    by === undefined ? `${kind}${about} by ${publisher === '' ? 'the root' : publisher}` : by || 'somebody'
  return `${place} ${time} ${who}${says === '' ? '' : `: ${says}`}`
}
