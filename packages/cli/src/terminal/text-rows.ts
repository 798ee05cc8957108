/** How a text wraps on a terminal. */
import stringWidth from 'string-width'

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
