/** A topic's retained value. */
import type { Activity, Broadcast, Receipt } from '@jwp/client'
import { listen, useSend, useView, type Reloadable, type Source, type View } from './use-view.js'

export interface Retained<T = Activity> extends View, Reloadable {
  /** Undefined while loading, and if the topic has no value. */
  readonly value: T | undefined
  /** The message that has set the value, with its user, time and cursor. */
  readonly message: Broadcast<T> | undefined
  /** Replaces the value; `{}` clears it. `value` changes once the message is committed. */
  readonly set: (value: T | Record<string, never>) => Promise<Receipt>
}

type Current<T> = Omit<Retained<T>, 'reload' | 'set'>

const initial: Current<never> = { value: undefined, message: undefined, isLoading: true, error: undefined }

/** @param topic undefined reads nothing */
export function useRetained<T = Activity>(topic: string | undefined): Retained<T> {
  return { ...useView<Current<T>>(topic, initial, follow), set: useSend(topic, true) }
}

async function follow<T>(source: Source<Current<T>>): Promise<void> {
  const { connection, topic, signal, show, reload } = source
  // The log that has replaced the one read so far may have another value.
  listen(source, 'rewound', reload)
  const changes = connection.subscribe<T>(topic, { removals: true, signal }).forEach((change) => {
    const message = change.removed === undefined ? change : undefined
    if (change.retain) show({ value: message?.activity, message, isLoading: false })
  })
  // A subscription does not say that there is no value.
  const absence = connection.retained(topic, { signal }).then((found) => found ?? show({ isLoading: false }))
  await Promise.all([changes, absence])
}
