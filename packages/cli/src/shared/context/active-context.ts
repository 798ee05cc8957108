/** Adds the selected context's flags to a command line, and names that context before a change. */
import { visibleText } from '@jwp/protocol'
import { defaultHost, defaultServerPort } from '@jwp/protocol/options'
import { contextNamed, localContext, readContexts, type Context } from './context-file.js'

/** Whether a command logs in as a user, or needs the operator's credentials. */
export type ContextUse = 'client' | 'operator'

/** What overrides a flag of a context, besides that flag itself: other flags, and variables in upper case. */
type Overrides = Readonly<Record<string, readonly string[]>>

const address: Overrides = { rh: [], rp: [], tls: [], 'tls-ca': ['tls'] }
const token = ['token', 'token-file', 'JWP_CLIENT_TOKEN']
const password = ['s', 'secret-file', 'JWP_CLIENT_SECRET']
const certificate = ['tls-cert', 'tls-key']

/** One login replaces another as a whole, so that a user's secret is never sent under another name. */
const overridesByUse: Readonly<Record<ContextUse, Overrides>> = {
  client: {
    ...address,
    u: [...token, ...certificate],
    'secret-file': ['u', ...password, ...token, ...certificate],
    'token-file': ['u', ...password, ...token, ...certificate],
    'tls-cert': ['u', ...token, ...certificate],
    'tls-key': ['u', ...token, ...certificate],
  },
  operator: {
    ...address,
    'operator-token-file': ['operator-token', 'JWP_OPERATOR_TOKEN'],
    'tls-cert': certificate,
    'tls-key': certificate,
    as: ['JWP_AS'],
  },
}

/** A process runs one command, and so has one context. */
let active: { readonly name: string; readonly added: readonly string[]; readonly address: string } | undefined
/** The address that the command goes to, which may differ from the context's and lead to another cluster. */
let target = ''
let isAnnounced = false

/**
 * @param argv arguments in which each flag is already joined with its value (see `argv-rewriting.ts`)
 * @param known the names of the command's flags
 * @throws CliFailure if the context does not exist
 */
export function withContext(argv: readonly string[], use: ContextUse, known: readonly string[]): string[] {
  const given = flagsIn(argv)
  const selected = given.get('context') || process.env['JWP_CONTEXT'] || undefined
  if (selected === localContext) return [...argv]
  const saved = readContexts()
  const name = selected ?? saved.current ?? localContext
  if (name === localContext) return [...argv]
  const context = contextNamed(saved, name)
  const added = flagsToAdd(context, overridesByUse[use], given).filter((flag) => known.includes(flag))
  const { rh = defaultHost, rp = defaultServerPort } = context
  active = { name, added, address: `${rh}:${rp}` }
  overrideAddress(`${given.get('rh') ?? rh}:${given.get('rp') ?? rp}`)
  const words = added.map((flag) => (context[flag] === true ? `--${flag}` : `--${flag}=${context[flag]}`))
  return [...words, ...argv]
}

function flagsToAdd(context: Context, overrides: Overrides, given: ReadonlyMap<string, string>): string[] {
  const isOverride = (name: string): boolean =>
    name.startsWith('JWP_')
      ? Boolean(process.env[name])
      : given.has(name) && (name !== 'u' || given.get(name) !== context[name])
  return Object.entries(overrides)
    .filter(
      ([flag, others]) => (context[flag] ?? false) !== false && !given.has(flag) && !others.some(isOverride),
    )
    .map(([flag]) => flag)
}

function flagsIn(argv: readonly string[]): Map<string, string> {
  const words = argv.includes('--') ? argv.slice(0, argv.indexOf('--')) : argv
  const matches = words.map((word) => /^--([\w-]+)(?:=(.*))?$/s.exec(word))
  return new Map(matches.flatMap((match) => (match === null ? [] : [[match[1]!, match[2] ?? '']])))
}

/** Call if an argument names the server, as `host:port` or as a local port. */
export function overrideAddress(address: string): void {
  target = /^\d+$/.test(address) ? `${defaultHost}:${address}` : address
}

/** The context in use, or undefined for the local one. `elsewhere` is the address that has replaced the context's. */
export function activeContext():
  { readonly name: string; readonly elsewhere: string | undefined } | undefined {
  const isOwn = target.toLowerCase() === active?.address.toLowerCase()
  return active && { name: active.name, elsewhere: isOwn ? undefined : target }
}

/** Whether the context has supplied this flag. */
export const isFromContext = (flag: string): boolean => active?.added.includes(flag) === true

/** Call before a change. Says once, on stderr, where it goes. */
export function announceContext(): void {
  const { name, elsewhere } = activeContext() ?? {}
  if (name === undefined || isAnnounced) return
  isAnnounced = true
  const used =
    elsewhere === undefined ? `the context ${name}` : `${elsewhere}, not the address of the context ${name}`
  process.stderr.write(`using ${visibleText(used)}\n`)
}
