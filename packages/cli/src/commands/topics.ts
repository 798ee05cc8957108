import { topicSorts, type TopicReport } from '@jwp/protocol/internal'
import { choice } from '@jwp/protocol/options'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { argument } from '../shared/flags/argument.js'
import { operatorCommand } from '../shared/access/operator-command.js'
import { listOptions } from '../shared/options/list-options.js'
import { warnIfLiteral } from '../shared/options/literal-filter.js'

export default operatorCommand({
  summary: 'List topics with their messages, retained values and subscribers.',
  description:
    'MESSAGES and BYTES count what the server stores of a topic, and AGE is that of its last message. POLICY is its retention\npolicy. SUBSCRIBERS counts the connected clients of the cluster, followed by the offline sessions and devices for which\nmessages are kept, and by the consumer groups. $broadcast stands for messages without a topic.\n\nLong payloads are abbreviated, and binary ones are shown in hexadecimal. A narrow terminal also shortens topics; a pipe\nand --json do not. Servers that did not answer are named on stderr.\n\nExit codes: 0 done; 1 failed; 2 usage; 4 wrong token; 5 server unreachable.',
  usage: 'topics [filter] [flags]',
  examples: {
    'List all topics': 'jwp topics',
    'List those below a level': "jwp topics 'sensors/#'",
    'Find the ten largest': 'jwp topics --sort bytes --limit 10',
  },
  args: { filter: argument({ description: 'Topic, or topic filter such as sensors/#' }) },
  options: {
    sort: {
      flag: 'sort',
      kind: choice(...topicSorts),
      default: 'topic',
      help: 'Order of the list: by name, or the largest or newest first',
    },
    ...listOptions,
  },
  async run({ filter, sort, ...settings }, server) {
    if (filter === '') throw CliFailure.usage('the filter is empty', "jwp topics 'sensors/#'")
    if (filter !== undefined) warnIfLiteral(filter)
    const { printList } = await import('../shared/lists/print-list.js')
    const { drawTopics } = await import('../actions/topics/draw-topics.js')
    await printList(
      server,
      {
        name: 'topics',
        path: '/topics',
        parameters: { filter, sort },
        isAscending: sort === 'topic',
        keyOf: ({ topic }: TopicReport) => topic,
        draw: drawTopics,
      },
      settings,
    )
  },
})
