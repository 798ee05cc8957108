import { text, toggle } from '@jwp/protocol/options'
import { argument } from '../shared/flags/argument.js'
import { operatorCommand } from '../shared/access/operator-command.js'
import { operatorOptions } from '../shared/access/operator-options.js'

export default operatorCommand({
  summary: 'Back up a running cluster to a file.',
  description:
    'Writes a consistent snapshot without stopping the server: users, ACLs, retained messages, the retained log and the backlogs\nof offline users. An existing file is replaced only after the new one is complete and verified. The file is sensitive: protect\nit like a secret. Use jwp restore to start a new cluster from it.\n\nThe operator token of a local server is found automatically. For a remote server, pass --operator-token and use TLS.\n\nExit codes: 0 written; 1 failed (an existing file is unchanged); 2 usage; 4 wrong token; 5 server unreachable.',
  usage: 'backup <file> [-rh <host>] [-rp <port>] [flags]',
  examples: {
    'Back up the local cluster': 'jwp backup monday.jwp',
    "Show a backup's header": 'head -1 monday.jwp',
  },
  args: { file: argument({ required: true, description: 'The file to write' }) },
  options: {
    port: { ...operatorOptions.port, help: 'Port of any server in the cluster' },
    server: {
      flag: 'server',
      kind: text('<name>'),
      otherwise: 'the one that answers',
      help: 'Back up this server',
    },
    allowStale: {
      flag: 'allow-stale',
      kind: toggle,
      help: 'Back up a strict server that has no committing root, and so may lack committed messages',
    },
  },
  async run(settings) {
    const { runBackup } = await import('../actions/backup/run-backup.js')
    await runBackup(settings.file, settings)
  },
})
