/**
 * Checks at start-up that a server is listening and that its certificate is trusted. The client library would keep
 * retrying, but an initial failure usually means a mistyped address.
 */
import type { ClientTls } from '@jwp/client'
import { isLoopbackHost, type Endpoint } from '@jwp/protocol'
import { asClient, failureInfo, flawOf, openSocket, tlsFailureInfo, type DialTls } from '@jwp/lines'
import { CliFailure } from '../../shared/failure/cli-failure.js'

const limitMs = 5_000

/** @throws CliFailure when the connection does not open. */
export function reachServer({ hostname, port }: Endpoint, tls: ClientTls | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    const target = { host: hostname, port, tls: tls && dialTlsFrom(tls) }
    const fail = (message: string, advice: string): void => reject(CliFailure.unreachable(message, advice))
    const failWith = (error: NodeJS.ErrnoException | undefined): void => {
      const code = error?.code ?? ''
      if (code === 'ENOTFOUND' || code === 'EAI_AGAIN')
        fail(`unknown host ${hostname}`, 'check the spelling of -rh, or give an IP address')
      else if (tlsFailureInfo(code, '') !== undefined) fail(failureInfo(target, error), tlsAdvice(code))
      else
        fail(
          `no server is listening at ${hostname}:${port}`,
          isLoopbackHost(hostname)
            ? `use another port (-rp), or start a server: jwp server -lp ${port}`
            : 'check -rh and -rp; a server accepts other machines only if it was started with -lh HOST or --bind ADDRESS',
        )
    }
    if (flawOf(target) !== undefined) return failWith(undefined)
    const timedOut = (): void => {
      attempt.cancel()
      fail(`${hostname}:${port} is not responding`, 'check the host, port (-rh, -rp) and firewalls')
    }
    let timeout: NodeJS.Timeout | undefined
    const attempt = openSocket(target, {
      onResolved: () => {
        timeout = setTimeout(timedOut, limitMs)
      },
      onOpen: (socket) => {
        clearTimeout(timeout)
        socket.on('error', () => undefined)
        socket.resume().unref().end()
        resolve()
      },
      onFailure: (error) => {
        clearTimeout(timeout)
        failWith(error)
      },
    })
  })
}

/** @param code Node's error code of a TLS failure */
function tlsAdvice(code: string): string {
  if (/^ERR_SSL_|^EPROTO$/.test(code)) return 'omit --tls and --tls-ca if the cluster does not use TLS'
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return 'pass a host name listed in the certificate as -rh'
  return /SELF_SIGNED|VERIFY_LEAF|GET_ISSUER|CERT_SIGNATURE_FAILURE/.test(code)
    ? "pass the cluster's CA as --tls-ca <file>"
    : "ask the server's operator to install a valid certificate"
}

/** @throws CliFailure when a file is invalid. */
function dialTlsFrom(tls: ClientTls): DialTls {
  try {
    return asClient(tls)
  } catch (error) {
    const { message } = error as Error
    if (tls.cert === undefined)
      throw CliFailure.usage(`--tls-ca is not a certificate: ${message}`, 'pass a PEM file')
    throw CliFailure.usage(
      `invalid --tls-cert, --tls-key or --tls-ca: ${message}`,
      'pass a certificate and its key as PEM files',
    )
  }
}
