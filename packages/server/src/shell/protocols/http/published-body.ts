/** Decodes the body of POST /publish. */
import type { IncomingHttpHeaders } from 'node:http'
import { parseUtf8Line, readUtf8ClientLine } from '@jwp/lines'
import { buildRecord, endingFor, findJsonError } from '@jwp/protocol'
import type { HttpAnswer } from '@jwp/transport'
import { nodePlatform } from '../../common/platform.js'
import { httpError } from './refusals.js'

export interface PublishedBody {
  /** The payload, in the same form as in the broker's `Message`. */
  readonly payload: Uint8Array
  readonly isRaw: boolean
  /** A JSON line with the member `activity`, for comparison with the log. */
  readonly line: () => Uint8Array
}

const byteOrderMark = Buffer.from('\ufeff')

/** `text/plain` is not accepted as raw, because any cross-origin page can send it without a CORS preflight. */
export const isRawBody = (headers: IncomingHttpHeaders): boolean =>
  /^application\/octet-stream\s*(?:;|$)/i.test(headers['content-type'] ?? '')

export function publishedBodyOf(headers: IncomingHttpHeaders, body: Buffer): PublishedBody | HttpAnswer {
  if (!isRawBody(headers)) return activityIn(body)
  const line = () => buildRecord(body, {}, endingFor('', nodePlatform), nodePlatform) ?? new Uint8Array()
  return { payload: body, isRaw: true, line }
}

function activityIn(body: Buffer): PublishedBody | HttpAnswer {
  const parsed = parseUtf8Line(body)
  if (!parsed.ok)
    return { code: 400, text: `${[parsed.info, findJsonError(body) ?? []].flat().join(': ')}\n` }
  if (typeof parsed.value !== 'object' || parsed.value === null || Array.isArray(parsed.value))
    return { code: 400, text: 'the body must be a JSON object\n' }
  // A byte order mark, as Windows editors write it, is only valid at the start of a text.
  const json = body.subarray(0, 3).equals(byteOrderMark) ? body.subarray(3) : body
  // The scanner removes `authenticated_user` and line breaks from a member named `activity`.
  const line = Buffer.concat([Buffer.from('{"activity":'), json, Buffer.from('}')])
  const read = readUtf8ClientLine(line)
  if (!read.ok) return httpError(400, 'malformed', read.info)
  return { payload: read.line.activity!, isRaw: false, line: () => line }
}
