/**
 * Splits piped input into messages: JSON objects, each on one line or over several. An object inside another document is
 * never a message of its own, even if that document is invalid.
 */
import { findJsonError, maxLineBytes, type Activity } from '@jwp/protocol'
import type { InputLine } from './input-lines.js'
import { activityOfPipedLine, activityOfTypedLine } from './typed-line.js'

export type InputMessage =
  { readonly line: number; readonly text: string; readonly activity: Activity } | { readonly error: string }

/** A document whose brackets are still open. */
interface OpenDocument {
  readonly firstLine: number
  /** Whether the document's first line may instead be a truncated JSON Lines record. */
  readonly mayBeRecord: boolean
  text: string
  depth: number
  expectsValue: boolean
  problem: string | undefined
}

/** The size limit for a multi-line JSON document. It exceeds the message limit, which does not count indentation. */
const maxDocumentLength = 16 * maxLineBytes

/** @param isTyped whether the input is a terminal, where plain text is accepted as well as JSON */
export async function* inputMessages(
  lines: AsyncIterable<InputLine>,
  isTyped: boolean,
): AsyncGenerator<InputMessage> {
  let number = 0
  let open: OpenDocument | undefined
  /**
   * Set after an invalid line. Indented lines that follow may be parts of a broken JSON document, and so are not read
   * as messages.
   */
  let isAfterError = false
  for await (const line of lines) {
    number += 1
    const [text, whyNot] = 'whyNot' in line ? [line.latin1, line.whyNot] : [line.text, undefined]
    if (open === undefined && text.trim() === '') continue
    const isIndented = /^[ \t]/.test(text)
    if (open?.mayBeRecord === true && !open.expectsValue && !isIndented && activityOfPipedLine(text)) {
      yield messageOf(open, number - 1)
      open = undefined
    }
    if (open === undefined) {
      const isSuspect: boolean = isAfterError && isIndented && !isTyped
      const activity: Activity | undefined =
        whyNot === undefined && !isSuspect
          ? (isTyped ? activityOfTypedLine : activityOfPipedLine)(text)
          : undefined
      isAfterError = activity === undefined
      if (activity !== undefined) {
        yield { line: number, text, activity }
        continue
      }
      if (!/^\s*[[{]|[[{]\s*$/.test(text) || depthChangeOf(text) <= 0) {
        const notJson = isTyped ? 'neither plain text nor a JSON object' : 'not a JSON object'
        yield {
          error: `line ${number} is ${whyNot ?? (isSuspect ? 'indented below an invalid line' : notJson)} and was not published`,
        }
        continue
      }
      open = {
        firstLine: number,
        mayBeRecord: !/[[{]\s*$/.test(text),
        text: '',
        depth: 0,
        expectsValue: true,
        problem: undefined,
      }
    }
    extend(open, text, whyNot && `line ${number} is ${whyNot}`)
    if (open.depth > 0) continue
    const message = messageOf(open, number)
    open = undefined
    isAfterError = 'error' in message
    yield message
  }
  if (open !== undefined) yield messageOf(open, number)
}

function extend(document: OpenDocument, text: string, problem: string | undefined): void {
  document.problem ??= document.text.length > maxDocumentLength ? 'the document is too large' : problem
  if (document.problem === undefined) document.text += `${text}\n`
  document.depth += depthChangeOf(text)
  if (text.trim() !== '') document.expectsValue = /[:,[]$/.test(withoutStrings(text).trimEnd())
}

function messageOf({ firstLine, text, problem }: OpenDocument, lastLine: number): InputMessage {
  const activity = problem === undefined ? activityOfPipedLine(text) : undefined
  if (activity !== undefined) return { line: firstLine, text, activity }
  if (firstLine === lastLine)
    return { error: `${problem ?? `line ${firstLine} is not a JSON object`} and was not published` }
  const syntax = findJsonError(Buffer.from(text))?.replace(
    /(?<=at line )\d+/,
    (line) => `${firstLine - 1 + Number(line)}`,
  )
  const why = problem ?? syntax ?? 'they are not a JSON object (--raw publishes any file as it is)'
  return { error: `lines ${firstLine} to ${lastLine} were not published: ${why}` }
}

/** A JSON string cannot span lines, so one that is not closed ends with its line. */
const withoutStrings = (line: string): string => line.replace(/\\./g, '').replace(/"[^"]*"?/g, '""')

function depthChangeOf(line: string): number {
  let change = 0
  for (const [bracket] of withoutStrings(line).matchAll(/[[\]{}]/g)) change += '[{'.includes(bracket) ? 1 : -1
  return change
}
