/** What the hooks for a topic share: state that belongs to one connection and topic, and never shows under another. */
import type { Connection, Payload, Receipt } from '@jwp/client'
import { useCallback, useEffect, useMemo, useReducer, useState } from 'react'
import { useProvided } from './provider.js'

export interface View {
  /** True until the first result or an error. */
  readonly isLoading: boolean
  /** Why there are no further updates, such as `NotAllowed`. */
  readonly error: Error | undefined
}

export interface Reloadable {
  /** Starts afresh, as after `NotAllowed` once the permission has been granted. */
  readonly reload: () => void
}

export interface Source<V> extends Reloadable {
  readonly connection: Connection
  readonly topic: string
  /** Aborted when the component unmounts, or the connection or a dependency changes. */
  readonly signal: AbortSignal
  readonly show: (change: Partial<V>) => void
}

/** @param follow keeps the view up to date until the signal is aborted. It is not called without a topic */
export function useView<V extends View>(
  topic: string | undefined,
  initial: V,
  follow: (source: Source<V>) => Promise<unknown>,
  dependencies: readonly unknown[] = [],
): V & Reloadable {
  const { connection, error } = useProvided()
  const [reloads, reload] = useReducer((count: number) => count + 1, 0)
  const owner = useMemo(() => ({}), [connection, topic, reloads, ...dependencies])
  const [state, setState] = useState<{ owner?: object; view: V }>({ view: initial })

  useEffect(() => {
    if (connection === undefined || topic === undefined) return undefined
    const aborter = new AbortController()
    const { signal } = aborter
    let view = initial
    const show = (change: Partial<V>): void => {
      if (!signal.aborted) setState({ owner, view: (view = { ...view, ...change }) })
    }
    follow({ connection, topic, signal, show, reload }).catch((error: Error) =>
      show({ isLoading: false, error } as Partial<V>),
    )
    return () => aborter.abort()
  }, [owner])

  if (state.owner === owner) return { ...state.view, reload }
  return { ...initial, isLoading: topic !== undefined && error === undefined, error, reload }
}

/** Listens until the source is aborted. */
export function listen(
  { connection, signal }: Omit<Source<never>, 'show'>,
  event: 'gap' | 'rewound',
  call: () => void,
): void {
  connection.on(event, call)
  signal.addEventListener('abort', () => connection.off(event, call))
}

/** A function that publishes to the topic. Before the first login, it waits for that. */
export function useSend<T>(topic: string | undefined, retain: boolean): (activity: T) => Promise<Receipt> {
  const { shared } = useProvided()
  return useCallback(
    // An empty topic is rejected, whereas none would broadcast.
    (activity) => shared.send(activity as Payload, { topic: topic ?? '', retain }),
    [shared, topic, retain],
  )
}
