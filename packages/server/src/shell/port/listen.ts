/** Opens the one port of a server, with the configured limits. */
import type { X509Certificate } from 'node:crypto'
import { createServer } from 'node:net'
import { settingsFrom } from '@jwp/protocol/options'
import { serverOptions } from '@jwp/server/options'
import { AddressRanges, defaultAdmissionLimits, SharedPort, unauthenticatedLimit } from '@jwp/transport'
import { listenHostsOf, listenOnAll } from '@jwp/transport/internal'
import { connectionLimitOf } from '../options/heap-limit.js'
import { CannotStart, type ServerProcessOptions } from '../options/server-process-options.js'

/**
 * Opens the port and closes it again, so that a caller that must wait before starting can fail early.
 * @throws CannotStart if the port is unavailable
 */
export async function checkPort(
  options: Pick<ServerProcessOptions, 'listenPort' | 'bindHost' | 'advertisedHost'>,
): Promise<void> {
  const { listenPort, bindHost, advertisedHost } = options
  const hosts = listenHostsOf(bindHost, advertisedHost)
  const probes = await listenOnAll(hosts, listenPort, createServer).catch((error: unknown) => {
    throw cannotListen(listenPort, error)
  })
  await Promise.all(probes.map((probe) => new Promise((resolve) => probe.close(resolve))))
}

/** @throws CannotStart if an address is invalid, or the port is unavailable */
export async function listen(
  options: ServerProcessOptions,
  handlers: Parameters<typeof SharedPort.listen>[1],
  clientCa?: readonly X509Certificate[],
): Promise<SharedPort> {
  const { listenPort, bindHost, tls } = options
  const proxies = rangesFrom('--proxy-protocol-from', options.proxyProtocolFrom)
  const { maxConnectionsPerAddress, mqttMaxPacketBytes } = settingsFrom(serverOptions, options)
  const admission = {
    ...defaultAdmissionLimits,
    unauthenticated: unauthenticatedLimit(),
    clients: connectionLimitOf(options),
    connectionsPerAddress: maxConnectionsPerAddress,
    burstPerAddress: maxConnectionsPerAddress,
    trusted: rangesFrom('--trusted-address', options.trustedAddresses),
  }
  try {
    return await SharedPort.listen(
      {
        port: listenPort,
        secondPort: options.mqttPort,
        plainMqttPort: options.mqttPlain === true ? options.mqttPort : undefined,
        mqttMaxPacketBytes,
        advertisedPort: options.advertisedPort,
        host: listenHostsOf(bindHost, options.advertisedHost),
        tls,
        clientCa,
        publicTls: options.publicTls,
        admission,
        proxies,
      },
      handlers,
    )
  } catch (error) {
    const { port, message } = error as Error & { port?: number }
    if (port !== undefined && port === options.mqttPort)
      throw new CannotStart('cannot-listen', `cannot listen on --mqtt-port ${port}: ${message}`)
    throw cannotListen(listenPort, error)
  }
}

/** @throws CannotStart */
export function rangesFrom(flag: string, texts: readonly string[] = []): AddressRanges {
  try {
    return new AddressRanges(texts)
  } catch (error) {
    throw new CannotStart('bad-option', `${flag}: ${(error as Error).message}`)
  }
}

function cannotListen(listenPort: number, error: unknown): CannotStart {
  const { code, message } = error as NodeJS.ErrnoException
  return code === 'EADDRINUSE'
    ? new CannotStart('port-in-use', `port ${listenPort} is in use: choose another one with -lp`)
    : new CannotStart('cannot-listen', `cannot listen on port ${listenPort}: ${message}`)
}
