/** `/passwd`: prompts for the old password, and twice for the new one because input is hidden. */
const questions = ['old password', 'new password', 'repeat new password'] as const

export type SecretsGiven =
  | { readonly is: 'changed'; readonly old: string; readonly new: string }
  /** The change was cancelled for the reason in `info`. */
  | { readonly is: 'over'; readonly info: string }

export class SecretDialogue {
  readonly #answers: string[] = []

  get prompt(): string {
    return `${questions[this.#answers.length] ?? ''}: `
  }

  /** @returns the result, or undefined if another prompt follows */
  answer(line: string): SecretsGiven | undefined {
    if (line === '') return { is: 'over', info: 'password not changed' }
    this.#answers.push(line)
    const [old, secret, again] = this.#answers
    if (again === undefined) return undefined
    if (secret !== again) return { is: 'over', info: 'the new passwords do not match: password not changed' }
    return { is: 'changed', old: old!, new: secret }
  }
}
