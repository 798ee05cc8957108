/** What `npm run reference` prints once the deployment is up. */
import { caFile, publicName, topicsOfUser, users } from './credentials.js'
import { faultList } from './faults.js'
import { proxyPorts } from './proxies.js'
import type { Site } from './site.js'

export function instructionsFor({ folder, credentials, hosts, network }: Site): string {
  const { passwords } = credentials
  const accounts = users.map(
    (user) => `  ${user.padEnd(16)}${passwords[user]}  ${topicsOfUser[user].join(' ')}`,
  )
  return `The reference deployment is running in ${folder}

Hosts: ${[...hosts.values()].map((host) => `${host.name} ${network.addressOf(host)}`).join(', ')}
Each has its configuration in ${folder}/HOST/jwp (there: /etc/jwp), and its logs in ${folder}/HOST.

Addresses, which only these hosts can reach. All need TLS, with the CA ${caFile}:
  MQTT            ${publicName}:${proxyPorts.mqtt} (HAProxy)
  TCP             ${publicName}:${proxyPorts.tcp} (HAProxy)
  HTTP, WebSocket https://${publicName} (nginx)
  One server      alpha:3781, beta:3781, gamma:3781

Users, passwords and allowed topics:
${accounts.join('\n')}
  operator token  ${credentials.operatorToken}
  HTTP token      ${credentials.httpToken}
  server secret   ${credentials.serverSecret}

Run a program on a host:
  ${folder}/client/run mosquitto_pub -h ${publicName} -p ${proxyPorts.mqtt} --cafile ${caFile} -u lamp -P ${passwords.lamp} -t dev/lamp/state -m on -q 1 -r
  ${folder}/client/run jwp get dev/lamp/state -rh ${publicName} -rp ${proxyPorts.tcp} --tls-ca ${caFile} -u backend -s ${passwords.backend}
  ${folder}/alpha/run jwp users --all -rh alpha -rp 3781 --tls-ca ${caFile} --tls-cert /etc/jwp/server.crt --tls-key /etc/jwp/server.key

Inject a fault with ${folder}/fault and one of these, where HOSTS is a list such as alpha,beta:
${faultList}

Ctrl-C stops and removes everything.`
}
