import { argument } from '../shared/flags/argument.js'
import { defineCommand } from '../shared/flags/define-command.js'
import { initOptions } from '../shared/options/init-options.js'

export default defineCommand({
  summary: 'Write the files of a production cluster.',
  description:
    'Writes a folder per host, with its configuration, secrets, certificates, units and installer, and saves a context for the\noperator. The cluster is strict, uses TLS on every link, and admits only the users and topics that you add. Three hosts run\netcd and a clock beside their server. One host gives a single server.\n\nA rerun remembers the flags, and keeps every secret. Keep the folder: it has the keys of the CAs, which go to no host.\n\nExit codes: 0 written; 1 cannot write; 2 usage (nothing was changed).',
  usage: 'init <folder> --hosts <host,...> [flags]',
  examples: {
    'Three hosts with systemd': 'jwp init prod --hosts alpha,beta,gamma',
    'Add a host': 'jwp init prod --hosts alpha,beta,gamma,delta',
    'Renew the certificates': 'jwp init prod --renew',
    Kubernetes: 'jwp init prod --for kubernetes --image example/jwp:1',
  },
  args: { folder: argument({ required: true, description: 'A new folder, or that of an earlier run' }) },
  options: initOptions,
  async run({ folder, renew, hosts, target, name, proxy, image, namespace }, { flags }) {
    const { runInit } = await import('../actions/init/run-init.js')
    const strict = flags.strict as boolean | undefined
    await runInit(folder, { hosts, target, name, proxy, strict, image, namespace }, renew)
  },
})
