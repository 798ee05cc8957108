/** Code that compiled against the functions and classes of release 1e06946f still compiles against today's. */
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test from 'ava'
import ts from 'typescript'
import { buildOf } from '../support/releases.js'
import { compilerOptions, fileOf } from './declarations.js'
import { surface } from './surface.js'

/** Each entry point's file in the release's `packages`. Its build lacks some packages, whose source stands in. */
const releasedFiles: Readonly<Record<string, string>> = {
  '@jwp/client': 'client/dist/shell/index.d.ts',
  '@jwp/client/core': 'client/dist/core/index.d.ts',
  '@jwp/client/react': 'client/src/react/index.ts',
  '@jwp/clock-server': 'clock-server/dist/shell/index.d.ts',
  '@jwp/server': 'server/dist/shell/index.d.ts',
  '@jwp/simulator': 'simulator/dist/run/index.d.ts',
  '@jwp/socket.io-adapter': 'socket.io-adapter/src/index.ts',
}

/** Removes what makes two copies of a type incompatible, private members and brands, and the deprecated members. */
const comparable = (declarations: string): string =>
  declarations
    .replaceAll(/^ *(#private|private .*);$/gm, '')
    .replaceAll('[brand]', 'brand')
    .replaceAll(/^ +\* @deprecated .*\n +\*\/\n.*;$/gm, '*/')

/** The simulator's results name a mix and its faults, of which a release may add more. It may remove none. */
const withNewMixes = (released: string): string =>
  released
    .replace('export type FaultMix =', '$& `default-${BasicMix}` |')
    .replace('export type FaultFamily =', "$& 'default' |")

/** A module that assigns each of today's values to a variable of its released type. */
function assignments(packages: string): string {
  const lines = Object.entries(releasedFiles).flatMap(([entryPoint, file], k) => [
    `import * as current${k} from '${entryPoint}'`,
    `import type * as released${k} from ${JSON.stringify(join(packages, file).replace(/(\.d)?\.ts$/, '.js'))}`,
    ...surface[`exports ${entryPoint}`]!.map(
      (name) => `export const ${name}${k}: typeof released${k}.${name} = current${k}.${name}`,
    ),
  ])
  return lines.join('\n')
}

test('the functions and classes that users know have signatures that fit those of release 1e06946f', async (t) => {
  const packages = join((await buildOf('1e06946f')).jwp, '../../..')
  const main = fileURLToPath(new URL('assignments.ts', import.meta.url))
  const host = ts.createCompilerHost(compilerOptions)
  host.readFile = (file) => {
    if (file === main) return assignments(packages)
    const text = ts.sys.readFile(file)
    if (text === undefined || !/\/packages\/.*\.d\.ts$/.test(file)) return text
    return comparable(file.startsWith(packages) ? withNewMixes(text) : text)
  }
  // The hooks and the adapter take a connection, which a program now gets from today's client.
  const options = { ...compilerOptions, paths: { '@jwp/client': [fileOf('@jwp/client')] } }
  const program = ts.createProgram([main], options, host)
  const errors = program.getSemanticDiagnostics(program.getSourceFile(main))
  t.is(ts.formatDiagnostics(errors, host), '')
})
