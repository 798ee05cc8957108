import { secretText, text, toggle } from '@jwp/protocol/options'
import { argument } from '../shared/flags/argument.js'
import { operatorCommand } from '../shared/access/operator-command.js'
import { operatorOptions } from '../shared/access/operator-options.js'

export default operatorCommand({
  summary: 'List online users; add, kick, ban or delete them; reset passwords.',
  description:
    '"list" shows each connection\'s user, server, login time and address; for anonymous connections, see "jwp clients".\n"show" prints one user\'s details and backlog. Changes\ncan be made on any server and apply cluster-wide after their log index. "ban", "delete" and "passwd" log the user out with a\nreason. "kick" ends current sessions but allows new logins. A deleted name can be registered again, unless it is\nbanned: only "unban" lifts a ban.\n\n"add --from" reads a name per line, or CSV with names and optional passwords, and prints the generated passwords. If a\nline is wrong, it adds nobody. It never changes an account, so run it again after an interruption.\n\nThe operator token of a local server is found automatically. For a remote server, pass --operator-token and use TLS.\n\nExit codes: 0 done; 1 failed or not yet confirmed; 2 usage; 4 wrong token; 5 server unreachable.',
  usage:
    'users [list] | users show|add|kick|ban|unban|passwd|delete <name> | users add --from <file> [flags]',
  examples: {
    'List online users': 'jwp users',
    'Create an account with a random password': 'jwp users add sensor-1',
    'Create many accounts, and save their passwords': 'jwp users add --from devices.txt > passwords.csv',
    'Ban a user': "jwp users ban aaron --reason 'ask us by mail'",
    'Reset a password': 'jwp users passwd aaron',
  },
  args: {
    action: argument({ default: 'list', description: 'list, show, add, kick, ban, unban, passwd or delete' }),
    name: argument({ description: 'User name' }),
  },
  options: {
    reason: {
      flag: 'reason',
      kind: text('<text>'),
      otherwise: 'none',
      help: 'With ban and kick: the reason shown to the user',
    },
    newSecret: {
      flag: 'new-secret',
      kind: secretText('<secret>'),
      env: 'JWP_NEW_SECRET',
      file: 'new-secret-file',
      otherwise: 'generated and printed',
      help: 'With add or passwd: the new password',
    },
    from: {
      flag: 'from',
      kind: text('<file>'),
      otherwise: 'one user',
      help: 'With add: a list of users, or - for standard input',
    },
    randomSecret: {
      flag: 'random-secret',
      kind: toggle,
      help: 'With add or passwd: the passwords that you give have at least 128 random bits, and need only a fast hash',
    },
    all: { flag: 'all', kind: toggle, help: 'With list: include offline users' },
    as: operatorOptions.as,
    json: {
      flag: 'json',
      kind: toggle,
      help: 'With list and show: print one JSON object. With add and passwd: print an array of { username, password }',
    },
  },
  advice: 'jwp users list --all',
  shortest: 'jwp users list',
  async run(settings, server) {
    const { runUsers } = await import('../actions/users/run-users.js')
    await runUsers({ ...settings, server })
  },
})
