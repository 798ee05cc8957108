/** Defines a command that needs the operator token, and adds -rp, -rh, --operator-token and the TLS flags to it. */
import type { Options, Settings } from '@jwp/protocol/options'
import type { Command } from '@oclif/core/command'
import type { InferredArgs } from '@oclif/core/interfaces'
import type { OperatorClient } from './operator-answer.js'
import { operatorOptions, operatorTlsOptions, readCredentials, type Credentials } from './operator-options.js'
import { defineCommand, type CommandSyntax } from '../flags/define-command.js'
import { flagsFrom } from '../flags/flags-from.js'

const { port, host, operatorToken } = operatorOptions
const shared = { port, host, operatorToken }

interface Definition<Defined extends Options, Args> extends CommandSyntax<Defined, Args> {
  /** What to try when the server rejects a request. Default: the command's help. */
  readonly advice?: string
  /** The shortest command line, for the advice to add -rh and -rp. Default: the command alone. */
  readonly shortest?: string
  run(
    settings: Settings<typeof shared> & Settings<Defined> & InferredArgs<Args> & Credentials,
    server: OperatorClient,
  ): Promise<void>
}

export function operatorCommand<const Defined extends Options, Args = unknown>(
  definition: Definition<Defined, Args>,
): Command.Class {
  const options = { ...shared, ...(definition.options as object) }
  const command = `jwp ${definition.usage.split(' ')[0]}`
  return defineCommand({
    ...definition,
    options,
    flags: flagsFrom(operatorTlsOptions),
    context: 'operator',
    async run(given, { flags }) {
      const { OperatorClient } = await import('./operator-answer.js')
      const settings = { ...given, ...(await readCredentials(options, flags)) }
      await definition.run(settings as never, new OperatorClient(settings, { ...definition, command }))
    },
  })
}
