/** `jwp context`: adds, selects, lists and removes saved contexts. */
import { resolve } from 'node:path'
import { visibleText } from '@jwp/protocol'
import { defaultHost, defaultServerPort } from '@jwp/protocol/options'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { operatorTlsFrom } from '../../shared/secrets/operator-tls.js'
import { readSecretFile } from '../../shared/secrets/secret-file.js'
import { print, printJson } from '../../shared/terminal/print.js'
import {
  changeContexts,
  contextNamed,
  localContext,
  readContexts,
  type Context,
} from '../../shared/context/context-file.js'

export interface ContextRequest {
  readonly action: string
  readonly name: string | undefined
  /** The flags to save. */
  readonly given: Context
  readonly json: boolean
}

const secretFiles = ['operator-token-file', 'secret-file', 'token-file']
const files = [...secretFiles, 'tls-ca', 'tls-cert', 'tls-key']
const example = 'jwp context add prod -rh jwp.example -rp 3780 --tls --operator-token-file token'

/** @throws CliFailure */
export async function runContext({ action, name, given, json }: ContextRequest): Promise<void> {
  const wrong = (info: string): CliFailure => CliFailure.usage(info, example)
  if (!['list', 'add', 'use', 'remove'].includes(action))
    throw wrong(`unknown action ${JSON.stringify(action)}: expected list, add, use, remove`)
  if (action !== 'add' && Object.keys(given).length > 0) throw wrong('only "add" takes flags to save')
  if (action === 'list') {
    if (name !== undefined) throw wrong('"list" takes no name')
    return list(json)
  }
  if (name === undefined) throw wrong(`"${action}" requires a name`)
  if (action !== 'use' && name === localContext) throw wrong(`the context ${localContext} is built in`)
  if (action === 'add' && !/^[\p{L}\p{N}][\p{L}\p{M}\p{N}._@:-]{0,63}$/u.test(name))
    throw wrong(
      'a name has up to 64 letters, digits and the characters . _ @ : -, and starts with a letter or digit',
    )
  await (action === 'add' ? add(name, given) : action === 'use' ? use(name) : remove(name))
  const overriding = process.env['JWP_CONTEXT']
  if (action === 'use' && overriding && overriding !== name)
    process.stderr.write(`warning: JWP_CONTEXT selects ${visibleText(overriding)} in this shell\n`)
}

async function add(name: string, given: Context): Promise<void> {
  if (given['rh'] === undefined && given['rp'] === undefined)
    throw CliFailure.usage('a context needs an address: -rh, -rp or both', example)
  const path = (flag: string): string | undefined => given[flag] as string | undefined
  for (const flag of secretFiles) if (path(flag) !== undefined) readSecretFile(path(flag)!)
  operatorTlsFrom({ ca: path('tls-ca'), cert: path('tls-cert'), key: path('tls-key'), isOn: false })
  const absolute = files.flatMap((flag) => (flag in given ? [[flag, resolve(path(flag)!)] as const] : []))
  const context = { rh: defaultHost, rp: defaultServerPort, ...given, ...Object.fromEntries(absolute) }
  const saved = await changeContexts((all) => ({ ...all, contexts: { ...all.contexts, [name]: context } }))
  const done = `${Object.hasOwn(saved.contexts, name) ? 'replaced' : 'added'} the context ${name}`
  print(saved.current === name ? done : `${done}; select it with: jwp context use ${name}`)
}

async function use(name: string): Promise<void> {
  const saved = await changeContexts((all) => {
    contextNamed(all, name)
    return { ...all, current: name === localContext ? undefined : name }
  })
  print(visibleText(`commands now use the context ${name} (${addressOf(contextNamed(saved, name))})`))
}

async function remove(name: string): Promise<void> {
  const saved = await changeContexts((all) => {
    contextNamed(all, name)
    return {
      ...all,
      current: all.current === name ? undefined : all.current,
      contexts: Object.fromEntries(Object.entries(all.contexts).filter(([each]) => each !== name)),
    }
  })
  const wasCurrent = saved.current === name
  print(visibleText(`removed the context ${name}${wasCurrent ? `; commands now use ${localContext}` : ''}`))
}

function list(json: boolean): void {
  const saved = readContexts()
  const current = process.env['JWP_CONTEXT'] || (saved.current ?? localContext)
  const contexts = { [localContext]: {}, ...saved.contexts }
  if (json) return printJson({ current, contexts })
  const width = Math.max(...Object.keys(contexts).map((name) => name.length))
  for (const [name, context] of Object.entries<Context>(contexts)) {
    const flags = Object.entries(context)
      .filter(([flag]) => flag !== 'rh' && flag !== 'rp')
      .map(([flag, value]) => `${flag === 'u' ? '-' : '--'}${flag}${value === true ? '' : ` ${value}`}`)
    const line = [name === current ? '*' : ' ', `${name.padEnd(width)} `, addressOf(context), ...flags]
    print(visibleText(line.join(' ')))
  }
}

const addressOf = ({ rh, rp }: Context): string =>
  rh === undefined && rp === undefined
    ? 'the servers on this machine'
    : `${rh ?? defaultHost}:${rp ?? defaultServerPort}`
