import { whyNoTopic } from '@jwp/protocol'
import { toggle } from '@jwp/protocol/options'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { argument } from '../shared/flags/argument.js'
import { defineCommand } from '../shared/flags/define-command.js'
import { loginOptions, portOption } from '../shared/options/login-options.js'

export default defineCommand({
  summary: "Print a topic's retained message and exit.",
  description:
    'Prints the payload as it was published. With --json, prints the whole message, including the cursor for jwp pub --if-last.\n\nExit codes: 0 done; 2 usage; 4 rejected (wrong password, no permission); 5 server unreachable; 8 the topic has no\nretained message.',
  usage: 'get <topic> [--json] [-rp <port>] [-rh <host>] [flags]',
  examples: {
    'Print a value': 'jwp get lamp/kitchen',
    'Print it with its cursor, user and time': 'jwp get lamp/kitchen --json',
  },
  args: { topic: argument({ required: true, description: 'Topic to read, such as lamp/kitchen' }) },
  context: 'client',
  options: {
    ...portOption,
    ...loginOptions,
    json: { flag: 'json', kind: toggle, help: 'Print the message as a line of JSON' },
  },
  async run({ topic, json, ...login }, { flags }) {
    const whyNot = whyNoTopic(topic)
    if (whyNot !== undefined)
      throw CliFailure.usage(`invalid topic ${JSON.stringify(topic)}: ${whyNot}`, 'jwp get lamp/kitchen')
    const { loginFromFlags } = await import('../actions/client/login-from-flags.js')
    const { runGet } = await import('../actions/client/run-get.js')
    await runGet(loginFromFlags(login, flags), topic, json)
  },
})
