/** Findings about backlogs that are near a limit, and about dead letters. */
import type { ServerStatus } from '@jwp/protocol'
import type { NearLimit } from '@jwp/protocol/internal'
import { duration } from '@jwp/protocol/options'
import { amountOf, counted } from '../../shared/terminal/readable-numbers.js'
import type { Finding } from './machine-findings.js'

type Reports = readonly Pick<ServerStatus, 'backlogs'>[]

const offline = 'jwp clients --offline --sort lag'

/** By kind of subscriber. A newer server may name others. */
const subscribers = new Map<string, readonly [noun: string, remedy: string]>([
  [
    'mqtt-session',
    ['the MQTT session', `reconnect it, or remove it with "jwp sessions delete" (see "${offline}")`],
  ],
  ['durable-subscription', ['a durable subscription of', `let it read its messages (see "${offline}")`]],
  ['group', ['the group', 'start or add members (see "jwp groups")']],
])

export const backlogFindings = (servers: Reports): Finding[] => [
  ...nearLimitFindings(servers),
  ...deadLetterFindings(servers),
]

/** Every server knows every backlog, so each kind is reported once, as the server with the most of them sees it. */
function nearLimitFindings(servers: Reports): Finding[] {
  const all = servers
    .flatMap(({ backlogs }) => backlogs?.nearLimit ?? [])
    .toSorted((a, b) => a.backlogs - b.backlogs)
  return [...new Map(all.map((each) => [`${each.kind} ${each.limit}`, each])).values()].map(findingOf)
}

function findingOf({ kind, limit, value, backlogs, name, messages }: NearLimit): Finding {
  const [noun, remedy] = subscribers.get(kind) ?? [kind, 'let it read its messages']
  const shown = limit === 'age' ? duration.show(value) : amountOf(value, 'bytes')
  const flags =
    limit === 'bytes' ? '--backlog-bytes, and --history-bytes if that is lower' : `--backlog-${limit}`
  const others = backlogs > 1 ? `, like ${counted(backlogs - 1, 'other backlog')}` : ''
  return {
    kind: 'risk',
    what: `${noun} ${name} may soon lose ${counted(messages, 'message')}: its backlog is near the limit of ${shown}${others}`,
    next: `${remedy}, or raise ${flags}`,
  }
}

function deadLetterFindings(servers: Reports): Finding[] {
  const all = servers
    .flatMap(({ backlogs }) => backlogs?.deadLetters ?? [])
    .toSorted((a, b) => a.count - b.count)
  return [...new Map(all.map(({ group, count }) => [group, count]))].map(([group, count]) => ({
    kind: 'risk',
    what: `the group ${group} has ${counted(count, 'dead letter')}, which will expire after --backlog-age`,
    next: `read them with "jwp history '$dead/${group}/#'", then run "jwp groups retry ${group}" or purge them`,
  }))
}
