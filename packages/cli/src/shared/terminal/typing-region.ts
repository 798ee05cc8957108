/**
 * An input line at the bottom of the terminal, with output scrolling above it. The input may wrap over several rows,
 * all of which are erased before each redraw.
 */
import { clearScreenDown, createInterface, cursorTo, moveCursor, type Interface } from 'node:readline'
import stringWidth from 'string-width'

/** The terminal's output stream. */
export type Screen = NodeJS.WritableStream & { readonly columns?: number }

export class TypingRegion {
  readonly #screen: Screen
  readonly #lines: Interface & { prevRows?: number; _writeToOutput?(text: string): void }
  #isOver = false
  /** Whether input is kept off the screen and out of the history, as for passwords. */
  #isHidden = false

  /** `onLine` is called after an entered line has been erased from the screen, and `onEnd` on Ctrl-D or Ctrl-C. */
  constructor(
    input: NodeJS.ReadableStream,
    screen: Screen,
    handlers: { onLine(line: string): void; onEnd(): void },
  ) {
    this.#screen = screen
    this.#lines = createInterface({ input, output: screen, terminal: true, historySize: 100 })
    this.#suppressHiddenEcho()
    this.#lines.on('line', (line) => {
      const shown = this.#isHidden ? '' : line
      // After Enter, the cursor is one row below the input.
      this.#clearFromRowsUp(rowsAbove(`${this.#lines.getPrompt()}${shown}`, this.#columns) + 1)
      if (this.#isOver) return
      this.#draw()
      handlers.onLine(line)
    })
    this.#lines.once('close', () => handlers.onEnd())
    this.#lines.once('SIGINT', () => handlers.onEnd())
  }

  /** Sets the prompt and redraws the input line. */
  prompt(prompt: string): void {
    if (this.#isOver) return
    this.#clearFromRowsUp(this.#lines.getCursorPos().rows)
    this.#lines.setPrompt(prompt)
    this.#draw()
  }

  /** Writes permanent output above the input line. */
  say(text: string): void {
    if (this.#isOver) {
      this.#screen.write(`${text}\n`)
      return
    }
    this.#clearFromRowsUp(this.#lines.getCursorPos().rows)
    this.#screen.write(`${text}\n`)
    this.#draw()
  }

  /** Turns the hiding of typed input on or off. */
  hide(isHidden: boolean): void {
    this.#isHidden = isHidden
  }

  /** Inserts text into the input line, as if it had been typed. */
  type(text: string): void {
    this.#lines.write(text)
  }

  /** Stops reading input, leaving the current line on the screen. Later output is written normally. */
  end(): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#lines.close()
    this.#screen.write('\r\n')
  }

  /**
   * Suppresses readline's echo and history while input is hidden. readline echoes either single characters or the
   * prompt plus the line.
   */
  #suppressHiddenEcho(): void {
    const lines = this.#lines
    const write = lines._writeToOutput?.bind(lines)
    lines._writeToOutput = (text) => {
      const prompt = lines.getPrompt()
      if (!this.#isHidden) write?.(text)
      else if (text.startsWith(prompt)) write?.(prompt)
      else if (/^[\r\n]+$/.test(text)) write?.(text)
    }
    lines.on('history', (history: string[]) => {
      if (this.#isHidden) history.shift()
    })
  }

  get #columns(): number {
    // A terminal of unknown width reports 0 columns.
    const { columns = 0 } = this.#screen
    return columns > 0 ? columns : 80
  }

  /** Moves the cursor up by `rows`, and clears the screen from there down. */
  #clearFromRowsUp(rows: number): void {
    if (rows > 0) moveCursor(this.#screen, 0, -rows)
    cursorTo(this.#screen, 0)
    clearScreenDown(this.#screen)
  }

  #draw(): void {
    // The cursor is already in the input's first row, so stop readline from moving it up again.
    this.#lines.prevRows = 0
    this.#lines.prompt(true)
  }
}

const tabSize = 8

/** The number of rows that the cursor moves down when the text wraps on a terminal of this width. */
export function rowsAbove(text: string, columns: number): number {
  let offset = 0
  for (const character of text) {
    if (character === '\t') offset += tabSize - (offset % tabSize)
    else {
      const width = stringWidth(character)
      // A double-width character does not fit in the last column, and wraps early.
      if (width === 2 && (offset + 1) % columns === 0) offset += 1
      offset += width
    }
  }
  return Math.floor(offset / columns)
}
