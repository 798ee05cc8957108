/** Chooses the servers to which HAProxy sends new connections. The others keep the connections that they have. */
import type { JwpDeployment } from '#support/reference/deployment.js'
import type { Host } from '#support/reference/host.js'
import { shippedProxyFile, startHaproxy } from '#support/reference/proxies.js'

const adminPort = 9_999

export function startSteeredHaproxy(proxy: Host, targets: readonly Host[]): Promise<void> {
  const configuration = shippedProxyFile('haproxy.cfg')
    .replace(/^global$/m, `$&\n  stats socket 127.0.0.1:${adminPort} level admin`)
    .replace(/^ *server (\w+).*/gm, (line, name) =>
      targets.some((each) => each.name === name) ? line : `${line} weight 0`,
    )
  return startHaproxy(proxy, configuration)
}

/** Needs an HAProxy from `startSteeredHaproxy`. */
export async function steer({ site }: JwpDeployment, targets: readonly Host[]): Promise<void> {
  const commands = site.servers.flatMap((host) =>
    [host.name, `${host.name}-unchecked`].map(
      (name) => `set weight jwp/${name} ${targets.includes(host) ? 1 : 0}`,
    ),
  )
  const script = `exec 3<>/dev/tcp/127.0.0.1/${adminPort}; echo '${commands.join(';')}' >&3; cat <&3`
  const answer = (await site.proxy.run(['bash', '-c', script])).trim()
  if (answer !== '') throw new Error(`HAProxy did not change the weights: ${answer}`)
}
