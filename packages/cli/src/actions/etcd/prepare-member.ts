/** `jwp etcd prepare`: holds back an empty etcd member until it may start (see `empty-member.ts`). */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { createServer, request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { replaceFileSync } from '@jwp/transport/internal'
import { stringify } from 'yaml'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { print } from '../../shared/terminal/print.js'
import { nextStep, type Answer, type ListedMember } from './empty-member.js'
import { readMemberFile, type MemberFile } from './member-file.js'

type InitialState = 'new' | 'existing'

const pollMs = 300
const repeatLogMs = 60_000
/** Long enough for a look-up that has to try a second name server. */
const requestTimeoutMs = 8_000

/** @throws CliFailure */
export async function prepareMember(path: string): Promise<void> {
  // Process 1 of a container has no default handler.
  process.once('SIGTERM', () => process.exit(143))
  const member = readMemberFile(path)
  const folder = join(member.dataFolder, 'member')
  const log = join(folder, 'wal')
  const hasData = existsSync(log) && readdirSync(log).some((name) => name.endsWith('.wal'))
  const state = hasData ? 'existing' : await admitEmpty(member)
  // The file is lost with the data, so that etcd cannot start empty without this check.
  const file = join(folder, 'etcd.yaml')
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 })
    const settings = { ...member.settings, 'initial-cluster-state': state }
    replaceFileSync(file, stringify(settings, { version: '1.1' }), { mode: 0o666 })
  } catch (error) {
    throw CliFailure.failed(`cannot write ${file}: ${(error as Error).message}`, undefined, error)
  }
}

/** Tells the other members that this one is empty, until it may start. */
async function admitEmpty(member: MemberFile): Promise<InitialState> {
  const id = randomUUID()
  const server = createServer({ ...member.tls, requestCert: true }, (_, response) =>
    response.writeHead(503, { connection: 'close' }).end(JSON.stringify({ empty: id })),
  )
  const { hostname, port } = member.listenUrl
  server.listen(Number(port), hostname === '0.0.0.0' ? undefined : hostname)
  await once(server, 'listening').catch((error: unknown) => {
    throw CliFailure.cannotListen(`cannot listen on port ${port}: ${(error as Error).message}`)
  })
  try {
    return await untilAdmitted(member, id)
  } finally {
    server.close().closeAllConnections()
  }
}

async function untilAdmitted(member: MemberFile, id: string): Promise<InitialState> {
  let logged = { why: '', atMs: 0 }
  for (let couldFound = false; ; await sleep(pollMs)) {
    try {
      await checkOwnAddress(member, id)
      const step = nextStep(
        member.peerUrl,
        await Promise.all(member.others.map((other) => ask(member, other))),
      )
      if (step.kind === 'wait') throw new Error(step.why)
      if (step.kind === 'replace') {
        await replace(member, step.clientUrls)
        print('this etcd member has no data, and joins the others under a new id')
        return 'existing'
      }
      // A member that has just restarted lists the others as unused, until it has replayed its log.
      if (couldFound) break
      couldFound = true
    } catch (error) {
      couldFound = false
      const why = (error as Error).message
      if (why === logged.why && performance.now() - logged.atMs < repeatLogMs) continue
      logged = { why, atMs: performance.now() }
      print(`this etcd member has no data, and waits: ${why}`)
    }
  }
  print('this etcd member has never run, and founds the cluster with the others')
  return 'new'
}

/** With the files of another host, this would remove that host's healthy member. */
async function checkOwnAddress(member: MemberFile, id: string): Promise<void> {
  const answer = await call(member, `${member.peerUrl}/members`).catch((error: unknown) => {
    throw new Error(`it cannot reach itself at ${member.peerUrl} (${(error as Error).message})`)
  })
  if (answer['empty'] !== id) throw new Error(`${member.peerUrl} is another machine`)
}

async function ask(member: MemberFile, { name, peerUrl }: MemberFile['others'][number]): Promise<Answer> {
  try {
    const answer = await call(member, `${peerUrl}/members`)
    if (Array.isArray(answer)) return { name, kind: 'running', members: answer as ListedMember[] }
    return 'empty' in answer ? { name, kind: 'empty' } : { name, kind: 'silent', why: 'it is not etcd' }
  } catch (error) {
    return { name, kind: 'silent', why: (error as Error).message }
  }
}

/** Both changes go through etcd's log, so they need a quorum of members that have their data. */
async function replace(member: MemberFile, clientUrls: readonly string[]): Promise<void> {
  const url = clientUrls[Math.floor(Math.random() * clientUrls.length)]
  if (url === undefined) throw new Error('the other members are still starting')
  const change = async (action: string, body: object): Promise<Record<string, unknown>> => {
    const answer = await call(member, `${url}/v3/cluster/member/${action}`, body)
    if ('header' in answer) return answer
    throw new Error(`${url} cannot replace it yet: ${JSON.stringify(answer['message'] ?? answer)}`)
  }
  const { members = [] } = (await change('list', {})) as { members?: (ListedMember & { ID: string })[] }
  const old = members.find(({ peerURLs }) => peerURLs.includes(member.peerUrl))
  if (old !== undefined) await change('remove', { ID: old.ID })
  await change('add', { peerURLs: [member.peerUrl] })
}

/** Resolves with the JSON of any response, whatever its status. */
async function call({ tls }: MemberFile, url: string, body?: object): Promise<Record<string, unknown>> {
  const method = body === undefined ? 'GET' : 'POST'
  const signal = AbortSignal.timeout(requestTimeoutMs)
  const sent = request(url, { ...tls, method, signal, agent: false }).end(JSON.stringify(body))
  try {
    const [response] = (await once(
      sent.on('error', () => undefined),
      'response',
    )) as [IncomingMessage]
    return (JSON.parse(await text(response)) ?? {}) as Record<string, unknown>
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException
    throw new Error(signal.aborted ? 'timed out' : message || code, { cause: error })
  }
}
