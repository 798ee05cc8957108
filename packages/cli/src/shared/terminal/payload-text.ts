import { visibleText } from '@jwp/protocol'
import type { PayloadPreview } from '@jwp/protocol/internal'
import cliTruncate from 'cli-truncate'
import { amountOf } from './readable-numbers.js'

const minShownColumns = 8

/** One line of at most `columns`. A binary or abbreviated payload is followed by its size, if that fits. */
export function payloadText({ bytes, encoding, data, isTruncated }: PayloadPreview, columns: number): string {
  if (bytes === 0) return '(empty)'
  const text = encoding === 'hex' ? `0x${data}` : visibleText(data)
  if (encoding === 'text' && !isTruncated && cliTruncate(text, columns) === text) return text
  const size = ` (${amountOf(bytes, 'bytes')})`
  const suffix = columns - size.length < minShownColumns ? '' : size
  return cliTruncate(isTruncated ? `${text}…` : text, columns - suffix.length) + suffix
}
