/**
 * Checks that only one client holds a session in the end, even if each side of a partition had a holder. Every
 * acknowledged message must be logged once and unchanged, although two holders may have used the same sequence number.
 */
import { hasMeta } from '@jwp/protocol'
import type { ServerEvent } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'
import { entryKey, type ShadowLog } from './log-shadow.js'
import { jsonOf } from './read-bytes.js'

export class SessionHolders extends Checker implements Observer {
  readonly #acknowledged = new Map<ClientProcess, number>()

  clientAcknowledged(client: ClientProcess, n: number): void {
    this.#acknowledged.set(client, Math.max(n, this.#acknowledged.get(client) ?? 0))
  }

  /**
   * Two clients that share a session can overwrite each other's messages only if their logins have no `holder` id. All
   * simulated clients send one, so this is a violation.
   */
  serverReports(server: ServerProcess, event: ServerEvent): void {
    if (event.event === 'messages-replaced')
      this.accuse('no message is replaced', `${server.id} lost ${event.count}`)
  }

  /** Call after the cluster has converged. */
  judge(log: ShadowLog): void {
    this.#judgeHolders()
    // Parsing every body is expensive, and only the `twin` fault can give two messages the same sequence number.
    if (!this.world.plan.faults.some(({ kind }) => kind === 'twin')) return
    const keyByText = this.#judgeTexts(log)
    for (const [client, upTo] of this.#acknowledged)
      for (let n = 1; n <= upTo; n++) this.#judgeMessage(client, n, log, keyByText)
  }

  #judgeHolders(): void {
    const holders = new Map<string, string>()
    for (const { session, isLoggedIn, isAlive, options } of this.world.clients) {
      if (session === undefined || !isLoggedIn || !isAlive) continue
      const other = holders.get(session)
      if (other !== undefined)
        this.accuse('one session, one holder', `${other} and ${options.name} both have it`)
      holders.set(session, options.name)
    }
  }

  #judgeTexts({ entries }: ShadowLog): Map<string, string> {
    const keyByText = new Map<string, string>()
    for (const { key, isActivity, body, topic } of entries) {
      // Skip messages with `meta`, such as those from MQTT, whose resends may be logged again. `MqttDelivery` checks
      // their delivery.
      if (!isActivity || hasMeta(body, 0)) continue
      // A dead letter has the same text as the job that failed, and is not a duplicate.
      if (topic?.startsWith('$dead/') === true) continue
      const text = textOf(body)
      // Empty messages, which clear a retained value, cannot be told apart.
      if (text === '') continue
      const other = keyByText.get(text)
      if (other !== undefined && other !== key)
        this.accuse('nothing is logged twice', `"${text}" is ${other} and ${key}`)
      keyByText.set(text, key)
    }
    return keyByText
  }

  /**
   * Checks that the entry with this sequence number has the text that the client sent. `AcknowledgedSurvive` checks
   * that it exists.
   */
  #judgeMessage(
    client: ClientProcess,
    n: number,
    { indexByKey }: ShadowLog,
    keyByText: ReadonlyMap<string, string>,
  ): void {
    if (client.publisher === undefined) return
    const key = entryKey(client.publisher, n)
    const text = `${client.options.name} says ${n}`
    if (indexByKey.has(key) && keyByText.get(text) !== key)
      this.accuse('acknowledged messages are logged unchanged', `"${text}" is not what ${key} says`)
  }
}

function textOf(body: Uint8Array): string {
  const { activity } = jsonOf(body) as { activity: { text?: unknown } }
  // Long messages pad their sequence number with leading zeros.
  return typeof activity.text === 'string' ? activity.text.replace(/ says 0+/, ' says ') : ''
}
