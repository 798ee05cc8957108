import { visibleJson, visibleLines, visibleText } from '@jwp/protocol'

/** Writes text and a line break to standard output, with control characters made visible. */
export const print = (text: string): void => void process.stdout.write(visibleLines(`${text}\n`))

export const printWarning = (text: string): void =>
  void process.stderr.write(`warning: ${visibleText(text)}\n`)

export const printJson = (value: unknown): void =>
  void process.stdout.write(`${visibleJson(JSON.stringify(value))}\n`)

/** Prints lines that may contain colour codes. The caller must have escaped control characters in untrusted text. */
export const printDrawn = (lines: readonly string[]): void =>
  void process.stdout.write(`${lines.join('\n')}\n`)
