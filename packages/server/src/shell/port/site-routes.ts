/** The static files that browsers load from a server. */
import { readdirSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { extname, join } from 'node:path'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import type { HttpAnswer, HttpRoute } from '@jwp/transport'
import type { ServerProcessOptions } from '../options/server-process-options.js'

const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
}

/** No other origins, no inline code and no framing. */
const policy = [
  "default-src 'none'",
  ...['script-src', 'style-src', 'connect-src', 'worker-src'].map((what) => `${what} 'self'`),
  "img-src 'self' data:",
  "base-uri 'none'",
  "form-action 'self'",
  "frame-ancestors 'none'",
].join('; ')

/**
 * The live page at `/tree` and the playground at `/play`, with their assets.
 * @param folder the output of `npm run build`; undefined: no pages are served
 * @param isFirst also serve the live page at `/`
 */
export function siteRoutes(
  folder: string | undefined,
  whyNot: NonNullable<HttpRoute['whyNot']>,
  isFirst: boolean,
): HttpRoute[] {
  if (folder === undefined) return []
  const route = (path: string, file: string): HttpRoute => ({
    path,
    whyNot,
    answer: async () => ({
      text: await readFile(join(folder, file), 'utf8'),
      contentType: contentTypes[extname(file)]!,
      headers: { 'content-security-policy': policy },
    }),
    isUnnamed: !['/tree', '/play'].includes(path),
    onFailure: 'cannot read the file',
  })
  const parts = ['play', 'tree'].flatMap((part) =>
    readdirSync(join(folder, part), { recursive: true, encoding: 'utf8' })
      .filter((name) => extname(name) in contentTypes)
      .map((name) => `${part}/${name.replaceAll('\\', '/')}`),
  )
  return [
    ...(isFirst ? [route('/', 'tree.html')] : []),
    route('/tree', 'tree.html'),
    route('/play', 'index.html'),
    ...parts.map((part) => route(`/${part}`, part)),
  ]
}

/** The client library at `/client.js`, and `--page` at `/`. They are read on request, so a reload shows an edit. */
export function pageRoutes(
  { page, clientLibrary }: ServerProcessOptions,
  whyNot: NonNullable<HttpRoute['whyNot']>,
): HttpRoute[] {
  const route = (path: string, file: string | undefined, contentType: string): HttpRoute[] => {
    if (file === undefined) return []
    let last: HttpAnswer | undefined
    const answer = async (): Promise<HttpAnswer> => {
      const text = await readFile(file, 'utf8')
      if (text !== last?.text) last = { text, gzipped: await promisify(gzip)(text), contentType }
      return last
    }
    return [{ path, whyNot, answer, isForPages: true, onFailure: 'cannot read the file' }]
  }
  return [
    ...route('/', page, 'text/html; charset=utf-8'),
    ...route('/client.js', clientLibrary, 'text/javascript; charset=utf-8'),
  ]
}
