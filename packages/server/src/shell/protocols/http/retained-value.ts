/** GET /retained: the payload of a topic's retained message, with its cursor as the ETag. */
import type { IncomingMessage } from 'node:http'
import { metaOf, payloadOfRecord, whyNoTopic, type LogRun } from '@jwp/protocol'
import { cursorAt } from '@jwp/protocol/internal'
import { valuesIn } from '@jwp/server/core'
import { whyNotParameters } from '../../../core/protocols/http/address-query.js'
import { entityTagOf, readStatusOf } from '../../../core/protocols/http/entity-tags.js'
import { nodePlatform } from '../../common/platform.js'
import type { Read } from './read-once.js'
import { badAddress, conflict, httpError } from './refusals.js'
import { errorCodeHeader, type Answer } from './respond.js'

const notFound: Answer = {
  code: 404,
  text: 'the topic has no retained message\n',
  headers: { [errorCodeHeader]: 'not-found' },
}

export function retainedRead({ url = '', headers }: IncomingMessage): Read | Answer {
  const topics = valuesIn(url, 'topic')
  if (topics === undefined) return badAddress
  const whyNot =
    whyNotParameters(url, { single: ['topic'] }) ??
    (topics.length === 1 ? whyNoTopic(topics[0]) : 'name one topic: /retained?topic=TOPIC')
  if (whyNot !== undefined) return httpError(400, 'malformed', whyNot)
  let answer = notFound
  return {
    command: { type: 'retained', id: 0, filters: topics, isCheck: false },
    onMessage: (_position, _json, { run }) => (answer = answerWith(run, headers)),
    answerTo: ({ command }) => (command === 'RETAINED_END' ? answer : undefined),
  }
}

function answerWith(run: LogRun, headers: IncomingMessage['headers']): Answer {
  const code = readStatusOf(headers, run.firstTimestamp)
  if (code === 412) return conflict(cursorAt(run.firstTimestamp))
  const body = run.bodyAt(0)
  return {
    code,
    text: code === 200 ? payloadOfRecord(body, nodePlatform) : '',
    // Ignore the publisher's content type, with which any client could serve a web page from this origin.
    contentType:
      metaOf(body, nodePlatform).in === undefined ? 'application/json' : 'application/octet-stream',
    headers: { etag: entityTagOf(run.firstTimestamp) },
  }
}
