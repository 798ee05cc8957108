/** The same chat behind nginx, on JWP and on Socket.IO as its control. Both libraries keep their default timeouts. */
import { fileURLToPath } from 'node:url'
import { publicName } from '../credentials.js'
import { JwpDeployment } from '../deployment.js'
import type { Host } from '../host.js'
import type { Program } from '../program.js'
import { proxyPorts, shippedProxyFile, startNginx } from '../proxies.js'
import { Site } from '../site.js'
import { trustingTheCa } from '../stock/node-program.js'

export abstract class Chat {
  abstract readonly site: Site
  /** Connects, keeps `record` up to date, passes each message to `receive`, and defines `send`. */
  abstract readonly pageScript: string
  protected backEnd!: Program
  #published = 0

  /** After a failure, call `site.stop()` all the same. */
  abstract start(): Promise<void>

  abstract startProxy(): Promise<void>

  /** Kills nginx, which closes the connections of all pages. */
  stopProxy(): Promise<void> {
    return this.site.proxy.programs.get('nginx')!.crash()
  }

  /** Sends numbered messages of this many random characters to all pages. @returns the number published so far */
  async publish(count: number, length = 20): Promise<number> {
    const total = (this.#published += count)
    this.backEnd.write(`${count} ${length}`)
    await this.backEnd.until('has published', () => this.backEnd.lines('published').includes(String(total)))
    return total
  }
}

async function startProgram(host: Host, name: string, ...argv: string[]): Promise<Program> {
  const script = fileURLToPath(new URL(`${name}.js`, import.meta.url))
  const program = host.start(name, [process.execPath, script, ...argv], trustingTheCa)
  await program.untilPrinted('ready')
  return program
}

export class JwpChat extends Chat {
  /** The log stays small, but a page may be away for minutes. */
  readonly deployment = new JwpDeployment({ 'retention-age': '10min' })
  readonly site = this.deployment.site
  readonly pageScript = `
    globalThis.WebSocket = class extends WebSocket {
      constructor(...parameters) {
        super(...parameters)
        record.dials.push(performance.now())
      }
    }
    const { connect } = await import('/client.js')
    globalThis.connection = await connect({ username: 'lamp', secret: '${this.site.credentials.passwords.lamp}' })
    record.connections++
    connection.on('connected', () => record.connections++)
    const subscription = connection.subscribe('dev/lamp/down')
    subscription.forEach(({ activity }) => receive(activity))
    await subscription.ready
    globalThis.send = (message) => connection.send(message, { topic: 'dev/lamp/up' })`

  async start(): Promise<void> {
    await this.deployment.start()
    this.backEnd = await this.startNodeClient(this.site.client)
  }

  /** Starts `jwp-program.ts`, which connects over TCP through HAProxy. */
  startNodeClient(host: Host, ...filters: string[]): Promise<Program> {
    const { backend } = this.site.credentials.passwords
    return startProgram(host, 'jwp-program', `${publicName}:${proxyPorts.tcp}`, backend, ...filters)
  }

  startProxy(): Promise<void> {
    return startNginx(this.site.proxy)
  }
}

export class SocketIoChat extends Chat {
  readonly site = new Site()
  readonly pageScript = `
    const { io } = await import('/socket.io/socket.io.esm.min.js')
    record.dials.push(performance.now())
    globalThis.socket = io()
    socket.io.on('reconnect_attempt', () => record.dials.push(performance.now()))
    socket.on('connect', () => record.connections++).on('message', receive)
    await new Promise((resolve) => socket.io.engine.once('upgrade', resolve))
    globalThis.send = (message) => socket.emitWithAck('message', message)`

  async start(): Promise<void> {
    this.site.credentials.installCertificate(this.site.proxy, 'proxy')
    await this.site.start()
    this.backEnd = await startProgram(this.site.alpha, 'socket-io-program')
    await this.startProxy()
  }

  /** The shipped file, with one server that has no TLS. */
  startProxy(): Promise<void> {
    const configuration = shippedProxyFile('nginx.conf')
      .replace(/^ *server (beta|gamma):.*\n/gm, '')
      .replace('https://jwp', 'http://jwp')
    return startNginx(this.site.proxy, configuration)
  }
}
