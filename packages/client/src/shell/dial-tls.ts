/** Turns the option `tls` into what the platform dials with. */
import type { DialTls } from '@jwp/lines'
import type { ClientTls } from './client-tls.js'
import { BadOption } from './errors.js'
import { dialTlsOf } from './platform.js'

/** @throws BadOption for invalid PEM, or a key that is not the certificate's. */
export function dialTlsFrom(tls: ClientTls | undefined): DialTls | undefined {
  try {
    return dialTlsOf(tls)
  } catch (error) {
    const what =
      tls?.cert === undefined ? 'tls.ca is not a certificate' : 'invalid tls.cert, tls.key or tls.ca'
    throw new BadOption(`${what}: ${(error as Error).message}`)
  }
}
