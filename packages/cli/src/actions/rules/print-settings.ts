/** `jwp access settings`: the settings that decide who gets in, as they are in force at one server. */
import type { OperatorClient } from '../../shared/access/operator-answer.js'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { print, printJson } from '../../shared/terminal/print.js'

/** @throws CliFailure */
export async function printSettings(server: OperatorClient, json: boolean): Promise<void> {
  const { settings } = await server.ask<{ settings?: Record<string, string> }>('/access')
  if (settings === undefined)
    throw CliFailure.failed(
      'this server does not report its settings',
      'upgrade it, or ask another one (-rp)',
    )
  if (json) return printJson({ settings })
  for (const [name, value] of Object.entries(settings))
    print(`${name}: ${value === 'local' ? "only programs on the server's machine" : value}`)
}
