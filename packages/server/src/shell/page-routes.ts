/** What browsers load from a server: the client library as `/client.js`, and a page of one file as `/`. */
import { readFile } from 'node:fs/promises'
import type { HttpRoute } from '@jwp/transport'

export interface PageFiles {
  readonly page: string | undefined
  readonly clientLibrary: string | undefined
}

/** The files are read when they are asked for: whoever changes the page sees it at the next reload. */
export function pageRoutes(
  { page, clientLibrary }: PageFiles,
  whyNot: NonNullable<HttpRoute['whyNot']>,
): HttpRoute[] {
  const route = (path: string, file: string | undefined, contentType: string): HttpRoute[] => {
    if (file === undefined) return []
    const answer = async () => ({ text: await readFile(file, 'utf8'), contentType })
    return [{ path, whyNot, answer, isForPages: true, onFailure: 'cannot read the file' }]
  }
  return [
    ...route('/', page, 'text/html; charset=utf-8'),
    ...route('/client.js', clientLibrary, 'text/javascript; charset=utf-8'),
  ]
}
