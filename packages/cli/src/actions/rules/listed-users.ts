/** Finds the mistakes in a rule's subject that only the cluster's users reveal, such as the list `user:lamp, door`. */
import { visibleText } from '@jwp/protocol'
import { listedNames, listOfUsers } from '@jwp/protocol/internal'
import { RequestRejected, type OperatorClient } from '../../shared/access/operator-answer.js'
import { printWarning } from '../../shared/terminal/print.js'

export class ListedUsers {
  readonly #checked = new Set<string>()
  readonly #warned = new Set<string>()

  constructor(private readonly server: OperatorClient) {}

  /** Warns if the doubt remains, as it does for the users of certificates and providers, who are not registered. */
  async whyNot(typed: string): Promise<string | undefined> {
    const names = listedNames(typed)
    if (names === undefined || this.#checked.has(typed)) return undefined
    this.#checked.add(typed)
    const { whole: name, parts } = names
    if (await this.#isUser(name)) return undefined
    for (const part of parts) if (await this.#isUser(part)) return listOfUsers(part)
    this.#warned.add(name)
    const shown = visibleText(JSON.stringify(name))
    printWarning(
      `${shown} is taken as one user name: write a rule for each user, or user:${shown} if it is one`,
    )
    return undefined
  }

  /** A mistyped name would stop nobody. But it may be that of a future user, or of one who is not registered. */
  async warnIfUnknown({ verdict, who }: { readonly verdict: string; readonly who: string }): Promise<void> {
    if (verdict !== 'deny' || !who.startsWith('user:')) return
    const name = who.slice('user:'.length)
    if (this.#warned.has(name) || (await this.#isUser(name))) return
    this.#warned.add(name)
    printWarning(
      `no registered user is named ${visibleText(JSON.stringify(name))}: a deny rule stops only that exact name`,
    )
  }

  async #isUser(name: string): Promise<boolean> {
    try {
      await this.server.ask(`/users?name=${encodeURIComponent(name)}`)
      return true
    } catch (error) {
      if (error instanceof RequestRejected && error.status === 404) return false
      throw error
    }
  }
}
