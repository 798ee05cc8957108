/**
 * Makes untrusted text safe for a terminal by escaping control and invisible characters: bidirectional overrides,
 * zero-width characters, line separators, tags, byte order marks and lone surrogates. Joiners between emoji and
 * variation selectors are kept, or many emoji would break.
 */
const hidden =
  /(?<=[\p{Extended_Pictographic}\p{Emoji_Modifier}]\u{fe0f}?)\u{200d}(?=\p{Extended_Pictographic})|[\u{fe00}-\u{fe0f}]|([\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\u{2800}])/gu

/** Replaces hidden characters with escapes such as `\u202e` and `\u{e0041}`. */
export function visibleText(text: string): string {
  return text.replace(hidden, (whole, found: string | undefined) => {
    if (found === undefined) return whole
    const code = found.codePointAt(0)!
    return code > 0xffff ? `\\u{${code.toString(16)}}` : escapeOf(code)
  })
}

/** Escapes the hidden characters in one line of JSON, without changing its value. */
export function visibleJson(json: string): string {
  return json.replace(hidden, (whole, found: string | undefined) => {
    if (found === undefined) return whole
    return found.length === 1
      ? escapeOf(found.charCodeAt(0))
      : escapeOf(found.charCodeAt(0)) + escapeOf(found.charCodeAt(1))
  })
}

/** Like `visibleJson` for multi-line text, such as a log. Newlines are kept. */
export function visibleLines(text: string): string {
  return text.split('\n').map(visibleJson).join('\n')
}

function escapeOf(unit: number): string {
  return `\\u${unit.toString(16).padStart(4, '0')}`
}
