/** The deployment's secrets, certificates, users and ACLs. All are generated anew for each deployment. */
import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { TestAuthority, type CertificateFiles } from '#certificates'
import type { Host } from './host.js'

/** The name under which clients reach the proxies. */
export const publicName = 'jwp.example'

export const caFile = '/etc/jwp/ca.crt'

/** The keys of server.yaml for a public CA's certificate. The deployment has none by default. */
export const publicCertificate = { 'public-cert': '/etc/jwp/public.crt', 'public-key': '/etc/jwp/public.key' }

/** The topics to which each user may publish and subscribe. All others are closed. */
export const topicsOfUser = {
  lamp: ['dev/lamp/#'],
  door: ['dev/door/#'],
  backend: ['dev/#'],
  web: ['socket.io/#'],
} as const

export type User = keyof typeof topicsOfUser
export const users = Object.keys(topicsOfUser) as User[]

const newSecret = (): string => randomBytes(16).toString('hex')

export class Credentials {
  readonly serverSecret = newSecret()
  readonly operatorToken = newSecret()
  readonly httpToken = newSecret()
  readonly passwords = Object.fromEntries(users.map((user) => [user, newSecret()])) as Record<User, string>
  readonly authority = new TestAuthority('JWP')

  /** Installs `caFile`. */
  installAuthority(host: Host): void {
    host.configure('ca.crt', readFileSync(this.authority.ca))
  }

  /** Installs a new /etc/jwp/NAME.crt and NAME.key, valid for the host's name and the public one. */
  installCertificate(host: Host, name: string): void {
    const { cert, key } = this.authority.issue({ days: 30, names: `DNS:${host.name},DNS:${publicName}` })
    host.configure(`${name}.crt`, readFileSync(cert))
    host.configure(`${name}.key`, readFileSync(key))
  }

  /** Installs the files that `publicCertificate` names. */
  installPublicCertificate(host: Host, { cert, key }: CertificateFiles): void {
    host.configure('public.crt', readFileSync(cert))
    host.configure('public.key', readFileSync(key))
  }
}
