/** Truncates uncoloured text to a number of terminal columns. */
import stringWidth from 'string-width'

/** Replaces the end of overlong text with an ellipsis. */
export function cutText(text: string, columns: number): string {
  if (stringWidth(text) <= columns) return text
  let cut = ''
  let width = 1
  for (const character of text) {
    width += stringWidth(character)
    if (width > columns) break
    cut += character
  }
  return `${cut}…`
}

/** Keeps both ends, since ids and topics often differ only in their last characters. */
export function cutMiddle(text: string, columns: number): string {
  if (stringWidth(text) <= columns) return text
  const head = cutText(text, Math.ceil((columns + 1) / 2))
  let tail = ''
  for (const character of [...text].reverse()) {
    if (stringWidth(head + character + tail) > columns) break
    tail = character + tail
  }
  return head + tail
}
