/** Reads what `jwp etcd prepare` needs from etcd's configuration file. */
import { readFileSync } from 'node:fs'
import { parse } from 'yaml'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { readPem } from '../../shared/secrets/tls-files.js'

export interface MemberFile {
  readonly settings: Readonly<Record<string, unknown>>
  readonly dataFolder: string
  readonly peerUrl: string
  readonly listenUrl: URL
  readonly others: readonly { readonly name: string; readonly peerUrl: string }[]
  readonly tls: { readonly cert: Buffer; readonly key: Buffer; readonly ca: Buffer }
}

const advice = 'use the etcd.yaml that jwp init has written'

/** @throws CliFailure */
export function readMemberFile(path: string): MemberFile {
  try {
    const settings = (parse(readFileSync(path, 'utf8')) ?? {}) as Record<string, unknown>
    const security = (settings['peer-transport-security'] ?? {}) as Record<string, unknown>
    const pem = (key: string): Buffer => readPem(textAt(security, key), { isKey: key === 'key-file', advice })
    const peerUrl = textAt(settings, 'initial-advertise-peer-urls')
    const members = textAt(settings, 'initial-cluster')
      .split(',')
      .map((entry) => {
        const [name = '', url = ''] = entry.split('=')
        if (!url.startsWith('https://')) throw new Error(`expected NAME=https://… in initial-cluster`)
        return { name, peerUrl: url }
      })
    return {
      settings,
      dataFolder: textAt(settings, 'data-dir'),
      peerUrl,
      listenUrl: new URL(textAt(settings, 'listen-peer-urls')),
      others: members.filter((member) => member.peerUrl !== peerUrl),
      tls: { cert: pem('cert-file'), key: pem('key-file'), ca: pem('trusted-ca-file') },
    }
  } catch (error) {
    if (error instanceof CliFailure) throw error
    throw CliFailure.usage(`cannot use ${path}: ${(error as Error).message}`, advice, error)
  }
}

function textAt(settings: Readonly<Record<string, unknown>>, key: string): string {
  const value = settings[key]
  if (typeof value === 'string' && value !== '') return value
  throw new Error(`${key} is missing`)
}
