/** Helpers shared by the live and playground diagrams: resizing and arrow-key navigation. */
import { useEffect, useState } from 'preact/hooks'
import { nearestTo } from './nearest.js'
import type { Spot } from './place-tree.js'

interface Reference {
  readonly current: HTMLElement | null
}

/** The element's size in pixels, or a default until it is mounted. */
export function useSize(element: Reference): { readonly width: number; readonly height: number } {
  const [size, setSize] = useState({ width: 800, height: 500 })
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => {
      if (entry !== undefined) setSize({ width: entry.contentRect.width, height: entry.contentRect.height })
    })
    if (element.current !== null) observer.observe(element.current)
    return () => observer.disconnect()
  }, [])
  return size
}

/**
 * Moves the focus in response to an arrow key.
 * @param spots the elements' positions, by `data-id`
 */
export function moveFocus(event: KeyboardEvent, stage: Reference, spots: ReadonlyMap<string, Spot>): void {
  const id = (event.target as HTMLElement).dataset['id']
  const next = id === undefined ? undefined : nearestTo(id, event.key, spots)
  if (next === undefined) return
  event.preventDefault()
  stage.current?.querySelector<HTMLElement>(`[data-id="${CSS.escape(next)}"]`)?.focus()
}
