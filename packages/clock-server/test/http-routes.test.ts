/** The clock's HTTP routes when the metrics library fails to load. */
import test from 'ava'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { httpRoutes } from '#dist/shell/http-routes.js'

test('/metrics answers 503 if its library cannot be loaded, and tries again later', async (t) => {
  let tries = 0
  const http = httpRoutes({
    status: () => ({}),
    leadership: () => undefined,
    metrics: () => {
      tries++
      throw new Error('too many open files')
    },
  })
  const ask = () =>
    new Promise<number>((resolve) => {
      let code = 0
      const response = {
        setHeader: () => response,
        writeHead(given: number) {
          code = given
          return response
        },
        end() {
          resolve(code)
        },
      }
      http.answer(
        {
          url: '/metrics',
          method: 'GET',
          headers: {},
          resume: () => undefined,
        } as unknown as IncomingMessage,
        response as unknown as ServerResponse,
      )
    })
  t.is(await ask(), 503)
  // The response is cached briefly, so repeat until a second attempt is made.
  while (tries < 2) t.is(await ask(), 503)
  t.is(tries, 2)
})
