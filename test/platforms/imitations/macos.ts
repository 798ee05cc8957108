/** macOS has no `/proc`, and its only IPv4 loopback address is 127.0.0.1. */
import { Server, Socket } from 'node:net'
import { intercept, reportPlatform, systemError } from './patching.js'
import { hideLinuxFiles } from './without-proc.js'

const namesOtherLoopback = (args: readonly unknown[]): boolean =>
  args.flat().some((arg) => {
    const { host, localAddress } = (arg ?? {}) as Record<string, unknown>
    return [arg, host, localAddress].some(
      (each) => typeof each === 'string' && /^127\.(?!0\.0\.1$)/.test(each),
    )
  })

reportPlatform('darwin')
hideLinuxFiles()
intercept(Server.prototype, 'listen', (args, proceed, server) => {
  if (!namesOtherLoopback(args)) return proceed(args)
  setImmediate(() => (server as Server).emit('error', systemError('EADDRNOTAVAIL', 'listen')))
  return server
})
intercept(Socket.prototype, 'connect', (args, proceed, socket) =>
  namesOtherLoopback(args)
    ? (socket as Socket).destroy(systemError('EADDRNOTAVAIL', 'connect'))
    : proceed(args),
)
