/**
 * `jwp users add --from`: checks the whole list, adds the users that are missing, and prints their passwords. It never
 * changes an account, so it can be run again at any time.
 */
import { fstatSync, fsyncSync } from 'node:fs'
import { visibleJson, visibleText } from '@jwp/protocol'
import type { OperatorClient } from '../../shared/access/operator-answer.js'
import { operatorName } from '../../shared/access/operator-name.js'
import { OutcomeUnknown } from '../../shared/access/unanswered.js'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { exitCodes } from '../../shared/failure/exit-codes.js'
import { printWarning } from '../../shared/terminal/print.js'
import { counted } from '../../shared/terminal/readable-numbers.js'
import type { BadLine } from './list-layout.js'
import {
  dropPending,
  keepPending,
  readPending,
  type PendingPasswords,
  type UserPassword,
} from './pending-passwords.js'
import { randomPassword } from './random-password.js'
import { cellOf, needsFormula } from './spreadsheet-cells.js'
import { addUsers, checkUsers, type NewUser } from './user-batches.js'
import { badLines, readUserList, type ListedUser } from './user-list.js'

export interface AddFromRequest {
  readonly server: OperatorClient
  readonly from: string
  /** The operator says that the passwords in the list are random. */
  readonly randomSecret: boolean
  readonly as: string | undefined
  readonly json: boolean
}

interface Recovered {
  readonly runs: readonly PendingPasswords[]
  readonly passwords: ReadonlyMap<string, string>
}

const maxShownNames = 5

/** @throws CliFailure */
export async function addFrom({ server, from, randomSecret, as, json }: AddFromRequest): Promise<void> {
  const { users: listed, notes } = await readUserList(from)
  const recovered = await recover(server, listed).catch(beforeAdding)
  const wanted = listed.map(({ line, username, password }) => ({
    line,
    username,
    password: password ?? recovered.passwords.get(username) ?? randomPassword(),
    isGenerated: password === undefined,
    isRandom: password === undefined || randomSecret,
  }))
  const {
    users: checked,
    room = Infinity,
    hasFastHash,
  } = await checkUsers(server, wanted).catch(beforeAdding)
  const users = wanted.map((user, k) => ({ ...user, ...checked[k]! }))
  const bad = users.flatMap(({ line, username, state, error, isGenerated }): BadLine[] => {
    if (state === 'invalid') return [[line, error!]]
    return state === 'other' && !isGenerated ? [[line, `${username} exists with another password`]] : []
  })
  if (bad.length > 0) throw badLines(from, bad)
  const missing = users.filter(({ state }) => state === 'free')
  if (missing.length > room)
    throw CliFailure.failed(
      `the limit on registered users leaves room for ${room}, not ${missing.length}, so nobody was added`,
      'raise --quota-memory on every server',
    )
  for (const note of notes) report(note)
  if (!hasFastHash && missing.some(({ isRandom }) => isRandom))
    printWarning('below feature level 7, random passwords get the slow hash too: see "jwp level"')

  const fresh = missing.filter(
    ({ username, isGenerated }) => isGenerated && !recovered.passwords.has(username),
  )
  const runs = [
    ...recovered.runs,
    ...(fresh.length === 0 ? [] : [keepPending(addressOf(server), fresh.map(pairOf))]),
  ]
  await add(server, missing, { by: operatorName(as), hasFastHash })
  const known = users.filter(({ state }) => state !== 'other')
  const generated = known.filter(({ isGenerated }) => isGenerated)
  await printDurably(json ? jsonOf(known) : csvOf(generated))
  // An earlier run's file stays if it may have the password of an account that this list leaves out.
  const names = new Set(listed.map(({ username }) => username))
  for (const run of runs) if (run.users.every(({ username }) => names.has(username))) dropPending(run)

  const existing = users.length - missing.length
  report(`added ${counted(missing.length, 'user')}${existing === 0 ? '' : `; ${existing} existed already`}`)
  warnOf(
    users.filter(({ state }) => state === 'other'),
    'not printed, because only "jwp users passwd" replaces a password',
  )
  warnOf(
    generated.filter(({ username }) => !json && needsFormula(username)),
    'printed as ="NAME", so that a spreadsheet keeps them (scripts should use --json)',
  )
  warnOf(
    users.filter(({ isBanned }) => isBanned),
    'banned until "jwp users unban"',
  )
}

/** The passwords that interrupted runs have generated for these users in this cluster. */
async function recover(server: OperatorClient, listed: readonly ListedUser[]): Promise<Recovered> {
  const names = new Set(
    listed.flatMap(({ username, password }) => (password === undefined ? [username] : [])),
  )
  const runs: PendingPasswords[] = []
  const passwords = new Map<string, string>()
  for (const run of names.size === 0 ? [] : readPending()) {
    const shared = run.users.filter(({ username }) => names.has(username))
    if (shared.length === 0) continue
    const { users: checked } = await checkUsers(server, shared)
    // A run that went to another address was for this cluster only if one of its passwords is in use here.
    if (run.server !== addressOf(server) && !checked.some(({ state }) => state === 'same')) continue
    runs.push(run)
    // A free name keeps its password too, since the request that adds it may still take effect.
    for (const [k, { username, password }] of shared.entries())
      if (checked[k]!.state === 'same' || !passwords.has(username)) passwords.set(username, password)
  }
  return { runs, passwords }
}

async function add(
  server: OperatorClient,
  users: readonly NewUser[],
  how: Parameters<typeof addUsers>[2],
): Promise<void> {
  let added = 0
  try {
    for await (added of addUsers(server, users, how))
      if (process.stderr.isTTY && added < users.length)
        process.stderr.write(`added ${added} of ${users.length}\r`)
  } catch (cause) {
    if (!(cause instanceof CliFailure)) throw cause
    const message = `stopped after ${added} of ${counted(users.length, 'user')}: ${cause.message}`
    throw new CliFailure(message, { advice: runAgain, exitCode: cause.exitCode, cause })
  }
}

const runAgain = 'run the command again on this machine: it adds the rest, and prints all generated passwords'

/** A check changes nothing, so the usual advice after an unanswered request does not apply. */
function beforeAdding(cause: unknown): never {
  if (!(cause instanceof CliFailure) || cause.exitCode !== exitCodes.unreachable) throw cause
  const why = cause instanceof OutcomeUnknown ? cause.what : cause.message
  throw CliFailure.unreachable(`stopped before adding anyone: ${why}`, 'run the command again', cause)
}

/** Resolves only once the text has left this process, and is on the disk if it goes to a file. */
async function printDurably(text: string): Promise<void> {
  const error = await new Promise<Error | null | undefined>((resolve) => process.stdout.write(text, resolve))
  if (error) throw CliFailure.failed(`cannot print the passwords: ${error.message}`, runAgain)
  if (fstatSync(process.stdout.fd).isFile()) fsyncSync(process.stdout.fd)
}

const addressOf = ({ place }: OperatorClient): string => `${place.host}:${place.port}`

const pairOf = ({ username, password }: UserPassword): UserPassword => ({ username, password })

const jsonOf = (users: readonly UserPassword[]): string =>
  `${visibleJson(JSON.stringify(users.map(pairOf)))}\n`

/** In the form that `--from` reads. Generated passwords need no quotes. */
function csvOf(users: readonly UserPassword[]): string {
  const rows = users.map(({ username, password }) => `${cellOf(username)},${password}\n`).join('')
  // Without a byte order mark, Excel reads a file in the system's code page.
  const mark = /\P{ASCII}/u.test(rows) ? '\ufeff' : ''
  return rows === '' ? '' : `${mark}username,password\n${rows}`
}

const report = (text: string): void => void process.stderr.write(`${visibleText(text)}\n`)

function warnOf(users: readonly UserPassword[], what: string): void {
  const names = users.slice(0, maxShownNames).map(({ username }) => username)
  const more = users.length > names.length ? ` and ${users.length - names.length} more` : ''
  if (users.length > 0) printWarning(`${what}: ${names.join(', ')}${more}`)
}
