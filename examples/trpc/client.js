// Prints the news, trying these ports in turn as a load balancer would:  node client.js 3000 3001
// Publish some:  jwp pub news hello
import { createTRPCClient, createWSClient, wsLink } from '@trpc/client'
import { WebSocket } from 'ws'

const ports = process.argv.length > 2 ? process.argv.slice(2) : ['3000']
let attempts = 0
const client = createWSClient({
  url: () => `ws://127.0.0.1:${ports[attempts++ % ports.length]}`,
  retryDelayMs: () => 250,
  WebSocket,
})

createTRPCClient({ links: [wsLink({ client })] }).news.subscribe(
  {},
  {
    onData: ({ data }) => console.log(data === null ? 'subscribed' : `news: ${data.text}`),
    onError: (error) => {
      console.log(`${error.data?.code}: ${error.message}`)
      void client.close()
    },
  },
)
