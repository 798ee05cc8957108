/** A headless terminal emulator, for checking what a user would see. */
import xterm from '@xterm/headless'

export class VirtualTerminal {
  readonly #terminal: InstanceType<typeof xterm.Terminal>

  constructor(columns: number, rows: number) {
    this.#terminal = new xterm.Terminal({ cols: columns, rows, allowProposedApi: true })
  }

  write(bytes: string | Uint8Array): Promise<void> {
    return new Promise((resolve) => this.#terminal.write(bytes, resolve))
  }

  /** All rows including the scrollback, without trailing spaces or trailing empty rows. */
  rows(): string[] {
    const buffer = this.#terminal.buffer.active
    const rows = Array.from({ length: buffer.length }, (_, at) =>
      buffer.getLine(at)!.translateToString(true).trimEnd(),
    )
    while (rows.at(-1) === '') rows.pop()
    return rows
  }

  /** The cursor's position, counted from the top of the scrollback. */
  cursor(): { column: number; row: number } {
    const { cursorX, cursorY, baseY } = this.#terminal.buffer.active
    return { column: cursorX, row: baseY + cursorY }
  }
}
