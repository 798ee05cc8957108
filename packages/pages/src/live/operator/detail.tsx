/** The card of the chosen client, topic or group. On a phone it replaces the list. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { Text } from './text.js'

interface DetailProps {
  readonly kind: string
  readonly name: string
  /** The URL hash that closes the card. If undefined, the card cannot be closed and does not take the focus. */
  readonly closed: string | undefined
  readonly children: ComponentChildren
}

export function Detail({ kind, name, closed, children }: DetailProps) {
  const heading = useRef<HTMLHeadingElement>(null)
  useLayoutEffect(() => {
    if (closed === undefined) return undefined
    const opener = document.activeElement as HTMLElement | null
    heading.current!.focus()
    // On closing, return the focus to the element that opened the card. Defer that, because the element may be hidden
    // until the render is complete.
    return () => queueMicrotask(() => document.activeElement === document.body && opener?.focus())
  }, [])
  return (
    <section
      class={`card detail ${closed === undefined ? '' : 'closable'}`}
      aria-labelledby="detail"
      onKeyDown={({ key, target }) => {
        const isInForm = (target as Element).closest('form') !== null
        if (key === 'Escape' && closed !== undefined && !isInForm) location.assign(closed)
      }}
    >
      <div class="bar">
        <h2 id="detail" tabIndex={-1} ref={heading}>
          <span class="soft">{kind}</span> <Text of={name} />
        </h2>
        {closed !== undefined && <a href={closed}>Close</a>}
      </div>
      {children}
    </section>
  )
}

/** Labelled values. Those that are undefined or false are left out. */
export function Facts({ of }: { readonly of: Readonly<Record<string, ComponentChildren>> }) {
  return (
    <dl class="facts">
      {Object.entries(of)
        .filter(([, value]) => value !== undefined && value !== false)
        .map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  )
}
