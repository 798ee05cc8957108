/** Text that clients chose: ids, topics and payloads. It must not hide characters or reorder its neighbours. */
import { visibleText } from '@jwp/protocol'
import type { PayloadPreview } from '@jwp/protocol/internal'
import { useState } from 'preact/hooks'
import { size } from '../format.js'

export const Text = ({ of }: { readonly of: string | undefined }) => <bdi>{visibleText(of ?? '–')}</bdi>

/**
 * Matches the preview of a collapsed payload: up to three lines of at most 120 characters, then up to 240 characters of
 * the next line.
 */
const beginning = /^(?:[^\n]{0,120}\n){0,3}[^\n]{0,240}/u

const spacedHex = (hex: string): string => hex.replace(/..(?!$)/g, '$& ')

export function Payload({ of: { data, encoding, bytes, isTruncated } }: { readonly of: PayloadPreview }) {
  const [isExpanded, setExpanded] = useState(false)
  const whole = encoding === 'hex' ? spacedHex(data) : data
  const short = beginning.exec(whole)![0]
  const shown = isExpanded ? whole : short
  const isCut = isTruncated || shown !== whole
  return (
    <div class="payload">
      <code>
        {shown.split('\n').map(visibleText).join('\n')}
        {isCut && '…'}
      </code>{' '}
      {bytes === 0 && <span class="tag">empty</span>}
      {encoding === 'hex' && <span class="tag">binary</span>}{' '}
      {(isCut || encoding === 'hex') && <span class="tag">{size(bytes)}</span>}{' '}
      {short !== whole && (
        <button type="button" class="link" onClick={() => setExpanded(!isExpanded)}>
          {isExpanded ? 'Show less' : 'Show more'}
        </button>
      )}
    </div>
  )
}

/** Renders a payload on one line, for lists. */
export function PayloadLine({ of: { data, encoding, bytes } }: { readonly of: PayloadPreview }) {
  return (
    <code class="value">
      {encoding === 'hex' ? `binary, ${size(bytes)}` : visibleText(data.replace(/\s*\n\s*/g, ' '))}
    </code>
  )
}
