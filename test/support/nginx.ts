/** A real nginx with TLS in front of some servers, configured as docs/operate/by-hand.md says. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually, freePort } from '@jwp/transport'
import type { CertificateFiles } from '#certificates'
import { ask } from './ask-http.js'
import type { RealCluster } from './real-cluster.js'

export interface NginxOptions {
  readonly letters: readonly string[]
  readonly certificate: CertificateFiles
  /** Default: `/`. */
  readonly path?: string
}

/** Starts nginx, and resolves with its port. It is stopped with the cluster. */
export async function startNginx(
  cluster: RealCluster,
  { letters, certificate, path = '/' }: NginxOptions,
): Promise<number> {
  const port = await freePort()
  const file = join(cluster.folder, `nginx-${port}.conf`)
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
  writeFileSync(
    file,
    `daemon off; master_process off; pid ${file}.pid; error_log stderr; events {}
    http {
      access_log off;
      ${temporary.map((name) => `${name}_temp_path ${file}.${name};`).join(' ')}
      map $http_upgrade $connection_upgrade { default upgrade; '' close; }
      upstream jwp { ${letters.map((letter) => `server 127.0.0.1:${cluster.server(letter).port};`).join(' ')} }
      server {
        listen 127.0.0.1:${port} ssl;
        ssl_certificate ${certificate.cert};
        ssl_certificate_key ${certificate.key};
        location ${path} {
          proxy_pass http://jwp/;
          proxy_http_version 1.1;
          proxy_set_header Host $http_host;
          proxy_set_header Upgrade $http_upgrade;
          proxy_set_header Connection $connection_upgrade;
        }
      }
    }`,
  )
  cluster.startCommand('nginx', port, ['nginx', '-e', 'stderr', '-c', file], {
    PATH: `${process.env['PATH']}:/usr/sbin`,
  })
  await eventually(
    'nginx answers',
    async () => (await ask({ port, path: `${path}healthz`, tls: true }))?.ok || undefined,
  )
  return port
}
