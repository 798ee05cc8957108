/** When a process's certificates expire, for Prometheus. */
import { certificatesIn, type TlsIdentity } from '@jwp/lines'
import type { MetricsRegistry } from './metrics-registry.js'

type Pem = TlsIdentity['cert']

/** The contents of the certificate files in use, by their label. */
export type CertificateFiles = { readonly [Label in 'tls' | 'public' | 'ca' | 'client-ca']?: Pem | undefined }

/** The earliest expiry among a file's certificates, or Infinity if it has none that can be read. */
export function earliestExpiryUnixMs(pem: Pem): number {
  try {
    return Math.min(...certificatesIn(pem).map(({ validTo }) => Date.parse(validTo)))
  } catch {
    return Infinity
  }
}

/** Holds the expiry times, so that a scrape parses no certificate. */
export class CertificateExpiry {
  #unixSeconds = new Map<string, number>()

  /** Replaces all earlier files. */
  set(files: CertificateFiles): void {
    const times = Object.entries(files).map(
      ([label, pem = '']) => [label, earliestExpiryUnixMs(pem) / 1_000] as const,
    )
    this.#unixSeconds = new Map(times.filter(([, seconds]) => Number.isFinite(seconds)))
  }

  addTo(registry: MetricsRegistry): MetricsRegistry {
    registry.gauges(
      'jwp_certificate_expiry_timestamp_seconds',
      'Earliest expiry in each certificate file in use, in Unix time',
      'certificate',
      () => this.#unixSeconds,
    )
    return registry
  }
}
