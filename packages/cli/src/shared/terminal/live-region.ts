/**
 * A redrawable area at the bottom of the terminal, with ordinary output scrolling above it. In a pipe, only the
 * ordinary output is written.
 */
import type { createLogUpdate } from 'log-update'

export interface LiveRegion {
  /** False in a pipe, where `show` does nothing and essential output must go through `say`. */
  readonly isLive: boolean
  /** Replaces the lines of the region. */
  show(lines: readonly string[]): void
  /** Writes a permanent line above the region. `to` selects another stream, which may share the terminal. */
  say(line: string, to?: NodeJS.WritableStream): void
  /** Keeps or clears the region's content, and restores the cursor. This must be the last call. */
  end(how?: 'keep' | 'clear'): void
}

/** Shows the cursor again. Also written at the exit of the process, for unplanned ends. */
const showCursor = '\u001B[?25h'

export async function openLiveRegion(stream: NodeJS.WriteStream): Promise<LiveRegion> {
  if (!stream.isTTY) return plainRegion(stream)
  const { createLogUpdate } = await import('log-update')
  return terminalRegion(stream, createLogUpdate(stream))
}

function plainRegion(stream: NodeJS.WriteStream): LiveRegion {
  return {
    isLive: false,
    show: () => undefined,
    say: (line, to = stream) => void to.write(`${line}\n`),
    end: () => undefined,
  }
}

function terminalRegion(stream: NodeJS.WriteStream, update: ReturnType<typeof createLogUpdate>): LiveRegion {
  let shown: readonly string[] = []
  let isOver = false
  const restore = (): void => {
    stream.write(showCursor)
  }
  process.once('exit', restore)
  return {
    isLive: true,
    show(lines) {
      if (isOver) return
      shown = lines
      update(lines.join('\n'))
    },
    say(line, to = stream) {
      if (!isOver) update.clear()
      to.write(`${line}\n`)
      if (!isOver && shown.length > 0) update(shown.join('\n'))
    },
    end(how = 'keep') {
      if (isOver) return
      isOver = true
      if (how === 'clear') update.clear()
      update.done()
      // Erase the echoed ^C from the line where the shell prompt will appear.
      stream.write('\r\u001B[K')
      process.off('exit', restore)
    },
  }
}
