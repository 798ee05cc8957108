/**
 * Notices files that another program has removed, replaced or shortened. Nothing else would: an open descriptor goes on
 * reading a file that is gone, and a write creates a new one with a hole.
 */
import type { Stats } from 'node:fs'
import { stat } from 'node:fs/promises'

type Stamp = Pick<Stats, 'ino' | 'size'>

const missing: Stamp = { ino: -1, size: 0 }
/** Besides the manifests, whose loss would cost the whole history at the next start. */
const filesPerCheck = 32

export class FileWatch {
  /** What each file is known to be. A stamp is replaced, never changed. */
  readonly #stamps = new Map<string, Stamp>()
  readonly #manifests = new Set<string>()
  #round: Iterator<string, undefined> = this.#stamps.keys()
  #isChecking = false

  constructor(
    private readonly pathOf: (name: string) => string,
    private readonly onAltered: (name: string) => void,
  ) {}

  /** Compares a file with what it should be, and expects it to stay as it is now. */
  found(name: string, { ino, size }: Stamp): void {
    const known = this.#stamps.get(name)
    this.#stamps.set(name, { ino, size })
    if (name.includes('.manifest')) this.#manifests.add(name)
    if (known !== undefined && (known.ino !== ino || size < known.size)) this.onAltered(name)
  }

  /** Call after a write that ends here. */
  extended(name: string, end: number): void {
    const known = this.#stamps.get(name)
    if (known !== undefined) this.#stamps.set(name, { ...known, size: Math.max(known.size, end) })
  }

  /** Call before a truncation. */
  shortening(name: string, length: number): void {
    const known = this.#stamps.get(name)
    if (known !== undefined) this.#stamps.set(name, { ...known, size: Math.min(known.size, length) })
  }

  /** Call before a removal. */
  forget(name: string): void {
    this.#stamps.delete(name)
    this.#manifests.delete(name)
  }

  /** Looks at the manifests and the next few files. It may overlap a write, and does nothing while a disk hangs. */
  async check(): Promise<void> {
    if (this.#isChecking) return
    this.#isChecking = true
    for (const name of new Set([...this.#manifests, ...this.#nextNames()])) {
      const known = this.#stamps.get(name)
      const now = await stat(this.pathOf(name)).catch(({ code }: NodeJS.ErrnoException) =>
        code === 'ENOENT' ? missing : undefined,
      )
      if (known !== undefined && now !== undefined && this.#stamps.get(name) === known) this.found(name, now)
    }
    this.#isChecking = false
  }

  #nextNames(): string[] {
    const names: string[] = []
    while (names.length < Math.min(filesPerCheck, this.#stamps.size)) {
      const name = this.#round.next().value
      if (name === undefined) this.#round = this.#stamps.keys()
      else names.push(name)
    }
    return names
  }
}
