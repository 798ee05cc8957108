/** Implements `jwp clients show`, `why` and `kick`. */
import { visibleText } from '@jwp/protocol'
import type { ClientAnswer, ClientDetail, ClientIdentity, WhyAnswer } from '@jwp/protocol/internal'
import { RequestRejected, type OperatorClient } from '../../shared/access/operator-answer.js'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { asUsageError, warnOfUnanswered, withQuery } from '../../shared/lists/query.js'
import { print, printJson } from '../../shared/terminal/print.js'
import { drawClient, drawVerdict } from './draw-client.js'
import { drawCandidates } from './draw-clients.js'

interface Target {
  readonly id: string
  readonly user: string | undefined
  readonly protocol: string | undefined
  readonly json: boolean
}

export async function showClient(api: OperatorClient, { id, user, protocol, json }: Target): Promise<void> {
  const answer = await api
    .ask<ClientAnswer>(withQuery('/clients/show', { id, user, protocol }))
    .catch(explain(json))
  if (json) printJson(answer)
  else print(drawClient(answer.client, Date.now()))
  warnOfUnanswered(answer)
}

export async function explainDelivery(
  api: OperatorClient,
  { id, user, protocol, json }: Target,
  topic: string,
): Promise<void> {
  const answer = await api
    .ask<WhyAnswer>(withQuery('/clients/why', { id, user, protocol, topic }))
    .catch(explain(json))
  if (json) printJson(answer)
  else print(drawVerdict(answer))
  warnOfUnanswered(answer)
}

export async function kickClient(
  api: OperatorClient,
  { id, user, protocol, json }: Target,
  audit: { readonly why: string | undefined; readonly by: string },
): Promise<void> {
  const { index, client } = await api
    .ask<{ index: number; client: ClientDetail }>('/clients/kick', { id, username: user, protocol, ...audit })
    .catch(explain(json))
  if (json) printJson({ index, client })
  else
    print(
      visibleText(
        `done: disconnected ${JSON.stringify(client.id)} from ${client.server} at log index ${index}`,
      ),
    )
}

/** Returns an error handler that rethrows. If the id matches several clients, the handler first prints them. */
const explain =
  (json: boolean) =>
  (failure: unknown): never => {
    if (!(failure instanceof RequestRejected && Array.isArray(failure.answer['candidates'])))
      throw asUsageError(failure, 'jwp clients')
    if (json) printJson(failure.answer)
    else process.stderr.write(`${drawCandidates(failure.answer['candidates'] as ClientIdentity[])}\n`)
    throw CliFailure.usage(
      failure.message,
      "repeat the command with a candidate's CONNECTION or ID, or with --user USER or --protocol",
    )
  }
