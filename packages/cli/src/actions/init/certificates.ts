/** Creates a CA, and signs certificates with it. Everything passes in and out as PEM. */
import 'reflect-metadata'
import { createPrivateKey, KeyObject, webcrypto } from 'node:crypto'
import { isIP } from 'node:net'
import * as x509 from '@peculiar/x509'

export interface KeyAndCertificate {
  readonly cert: string
  readonly key: string
}

const dayMs = 86_400_000
const lifetimeDays = { authority: 20 * 365, host: 365 }
const p256 = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
const curves: Readonly<Record<string, string>> = {
  prime256v1: 'P-256',
  secp384r1: 'P-384',
  secp521r1: 'P-521',
}
const { KeyUsageFlags, ExtendedKeyUsage } = x509

export async function createAuthority(name: string): Promise<KeyAndCertificate> {
  const keys = await newKeys()
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: [{ CN: [name] }],
    keys,
    signingAlgorithm: p256,
    ...validFor(lifetimeDays.authority),
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  })
  return asPem(certificate, keys)
}

/**
 * @param authority may be the user's own, with an RSA or ECDSA key
 * @param connects whether the holder also presents the certificate as a client
 */
export async function issue(
  authority: KeyAndCertificate,
  names: readonly string[],
  connects: boolean,
): Promise<KeyAndCertificate> {
  const issuer = new x509.X509Certificate(authority.cert)
  const issuerKeyId = issuer.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId
  const keys = await newKeys()
  const certificate = await x509.X509CertificateGenerator.create({
    // Without a common name, which etcd's gateway rejects once authentication is on.
    subject: [{ O: ['JWP'] }, { OU: [names[0]!.slice(0, 64)] }],
    issuer: issuer.subjectName,
    publicKey: keys.publicKey,
    ...(await signerOf(createPrivateKey(authority.key))),
    ...validFor(lifetimeDays.host),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([
        ExtendedKeyUsage.serverAuth,
        ...(connects ? [ExtendedKeyUsage.clientAuth] : []),
      ]),
      new x509.SubjectAlternativeNameExtension(
        names.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value })),
      ),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      ...(issuerKeyId === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(issuerKeyId)]),
    ],
  })
  return asPem(certificate, keys)
}

async function signerOf(
  key: KeyObject,
): Promise<{ signingKey: webcrypto.CryptoKey; signingAlgorithm: typeof p256 }> {
  const namedCurve = curves[key.asymmetricKeyDetails?.namedCurve ?? '']
  const signingAlgorithm = namedCurve ? { ...p256, namedCurve } : { ...p256, name: 'RSASSA-PKCS1-v1_5' }
  const der = key.export({ type: 'pkcs8', format: 'der' })
  const signingKey = await webcrypto.subtle.importKey('pkcs8', der, signingAlgorithm, false, ['sign'])
  return { signingKey, signingAlgorithm }
}

const newKeys = (): Promise<webcrypto.CryptoKeyPair> =>
  webcrypto.subtle.generateKey(p256, true, ['sign', 'verify'])

/** From yesterday, since a host's clock may be behind this machine's. */
const validFor = (days: number): { notBefore: Date; notAfter: Date } => ({
  notBefore: new Date(Date.now() - dayMs),
  notAfter: new Date(Date.now() + days * dayMs),
})

const asPem = (certificate: x509.X509Certificate, keys: webcrypto.CryptoKeyPair): KeyAndCertificate => ({
  cert: `${certificate.toString('pem').trimEnd()}\n`,
  key: KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' }).toString(),
})
