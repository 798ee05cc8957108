import { BadOption, connect } from '@jwp/client'
import { initTRPC, tracked, TRPCError } from '@trpc/server'

const t = initTRPC.create()
const lost = () => new TRPCError({ code: 'PRECONDITION_FAILED', message: 'messages may be missing: reload' })

/** @param {unknown} input tRPC adds `lastEventId` when a client reconnects. Zod would do as well. */
function parseInput(input) {
  const { lastEventId } = Object(input)
  if (lastEventId === undefined || typeof lastEventId === 'string') return { lastEventId }
  throw new Error('lastEventId must be a string')
}

/** @param {string[]} servers */
export const createRouter = (servers) =>
  t.router({
    news: t.procedure.input(parseInput).subscription(({ input, signal }) => {
      return follow(servers, 'news', input.lastEventId, signal)
    }),
  })

/**
 * @param {string[]} servers
 * @param {string} topic
 * @param {string | undefined} lastEventId
 * @param {AbortSignal | undefined} signal
 */
async function* follow(servers, topic, lastEventId, signal) {
  const connection = await connect({ servers, signal, broadcasts: false })
  try {
    const page = await connection.history(topic, { after: lastEventId, limit: 1 })
    // `subscribe` would accept an id that is ahead of the server's log.
    if (page.gap === 'catching-up') throw lost()
    const cursor = lastEventId ?? page.after
    const messages = connection.subscribe(topic, { from: { cursor } })
    let mayHaveLost = false
    const stop = () => {
      mayHaveLost = true
      messages.unsubscribe()
    }
    connection.on('warning', stop).on('gap', stop)
    // A client that is cut off before its first message needs an id too.
    yield tracked(cursor, null)
    for await (const message of messages) {
      if (mayHaveLost) break
      // An old retained message would take the client's id backwards.
      if (message.past !== 'retained') yield tracked(message.cursor, message.activity)
    }
    if (mayHaveLost) throw lost()
  } catch (error) {
    if (error instanceof BadOption)
      throw new TRPCError({ code: 'BAD_REQUEST', message: 'lastEventId is not a cursor', cause: error })
    if (!signal?.aborted) throw error
  } finally {
    await connection.close({ now: true })
  }
}
