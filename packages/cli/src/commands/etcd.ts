import { CliFailure } from '../shared/failure/cli-failure.js'
import { argument } from '../shared/flags/argument.js'
import { defineCommand } from '../shared/flags/define-command.js'

export default defineCommand({
  summary: 'Prepare the start of an etcd member that "jwp init" has configured.',
  description:
    'The units and containers of "jwp init" run this before etcd. A member with data starts at once. An empty member founds a\ncluster only if all others answer that it has never run. Otherwise it waits until the others can replace it with a new\nmember, so that it never votes with a log that it has lost.\n\nThe command then writes member/etcd.yaml in the data folder, which is the file to pass to etcd.\n\nExit codes: 0 etcd may start; 1 cannot write; 2 usage; 3 cannot listen.',
  usage: 'etcd prepare <file>',
  examples: { 'As the unit jwp-etcd does': 'jwp etcd prepare /etc/jwp/etcd.yaml' },
  args: {
    action: argument({ required: true, description: 'prepare' }),
    file: argument({ required: true, description: "The member's configuration file" }),
  },
  async run({ action, file }) {
    if (action !== 'prepare') throw CliFailure.usage('expected "prepare"', 'jwp etcd prepare etcd.yaml')
    const { prepareMember } = await import('../actions/etcd/prepare-member.js')
    await prepareMember(file)
  },
})
