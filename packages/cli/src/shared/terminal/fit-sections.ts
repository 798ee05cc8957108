/** Fits a stack of tables on the screen, dropping rows from the longest first. */

export interface Section {
  /** Header lines, which are never dropped. */
  readonly head: readonly string[]
  readonly rows: readonly string[]
}

/** Joins the sections with blank lines. A truncated section ends with the number of omitted rows. */
export function fitSections(sections: readonly Section[], mostLines: number): string[] {
  const shown = sections.map(({ rows }) => rows.length)
  const lines = (): number =>
    sections.reduce((all, { head }, k) => all + head.length + shown[k]!, sections.length - 1)
  while (lines() > mostLines) {
    const longest = shown.indexOf(Math.max(...shown))
    if (shown[longest]! <= 1) break
    shown[longest]!--
  }
  return sections.flatMap(({ head, rows }, k) => {
    const count = shown[k]!
    const cut =
      count === rows.length ? rows : [...rows.slice(0, count - 1), `… ${rows.length - count + 1} more`]
    return [...(k === 0 ? [] : ['']), ...head, ...cut]
  })
}
