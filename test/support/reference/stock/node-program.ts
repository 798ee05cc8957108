import { fileURLToPath } from 'node:url'
import { caFile } from '../credentials.js'
import type { Host } from '../host.js'
import type { Program } from '../program.js'

/** Makes a Node program trust the deployment's CA without an option. */
export const trustingTheCa = { NODE_EXTRA_CA_CERTS: caFile }

/** Starts NAME.ts of this folder. */
export function startNodeProgram(host: Host, name: string, ...argv: string[]): Program {
  const script = fileURLToPath(new URL(`${name}.js`, import.meta.url))
  return host.start(name, [process.execPath, script, ...argv], trustingTheCa)
}
