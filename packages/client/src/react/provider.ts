/** The provider, and the hook for the state of its connection. */
import type { Connection, ConnectOptions } from '@jwp/client'
import {
  createContext,
  createElement,
  useContext,
  useEffect,
  useInsertionEffect,
  useMemo,
  useState,
} from 'react'
import type { ReactElement, ReactNode } from 'react'
import { SharedConnection } from './shared-connection.js'

/** The options of `connect`. `withinMs` is `Infinity` by default. */
export interface JwpProviderProps extends Omit<ConnectOptions, 'signal'> {
  readonly children?: ReactNode
}

export interface ConnectionState {
  /** `closed` is final, and comes with an `error` unless the application has closed the connection. */
  readonly status: 'connecting' | 'connected' | 'reconnecting' | 'closed'
  /** Undefined until the first login. */
  readonly connection: Connection | undefined
  readonly error: Error | undefined
  /** While it is connecting or reconnecting: why the last attempt or connection has failed. */
  readonly reason: string | undefined
}

interface Provided extends ConnectionState {
  readonly shared: SharedConnection
}

const connecting = {
  status: 'connecting',
  connection: undefined,
  error: undefined,
  reason: undefined,
} as const
const Context = createContext<Provided | undefined>(undefined)

/**
 * Holds a connection while it is mounted, and replaces it when an option changes. A function counts as unchanged, and
 * its latest version is called. So give the provider a `key` if only its `token` function tells users apart.
 */
export function JwpProvider({ children, ...options }: JwpProviderProps): ReactElement {
  const key = JSON.stringify(options, (_, value: unknown) => (typeof value === 'function' ? true : value))
  // Each connection has its own record, so that one that is closing never calls the next user's function.
  const latest = useMemo(() => ({ options }), [key])
  useInsertionEffect(() => void (latest.options = options))
  const shared = useMemo(() => new SharedConnection(() => withLatestFunctions(latest)), [latest])
  const initial = useMemo(() => ({ ...connecting, shared }), [shared])
  const [state, setState] = useState<Provided>(initial)

  useEffect(() => {
    const unmount = shared.mount()
    let isMounted = true
    const show = (
      status: Provided['status'],
      connection?: Connection,
      error?: Error,
      reason?: string,
    ): void => {
      const next = { shared, status, connection, error, reason }
      const isSame = (old: Provided): boolean =>
        old.shared === shared && old.status === status && old.reason === reason
      if (isMounted) setState((old) => (isSame(old) ? old : next))
    }
    shared.onFailedAttempt = (reason) => show('connecting', undefined, undefined, reason)
    show('connecting')
    shared.get().then(
      (connection) => {
        show('connected', connection)
        connection
          .on('connected', () => show('connected', connection))
          .on('disconnected', (_, reason) => show('reconnecting', connection, undefined, reason))
          .on('closed', (error) => show('closed', connection, error))
      },
      (error: Error) => show('closed', undefined, error),
    )
    return () => {
      isMounted = false
      unmount()
    }
  }, [shared])

  return createElement(Context.Provider, { value: state.shared === shared ? state : initial }, children)
}

function withLatestFunctions(latest: { readonly options: ConnectOptions }): ConnectOptions {
  const call = (name: string) => (): unknown => (latest.options as Record<string, () => unknown>)[name]!()
  return Object.fromEntries(
    Object.entries(latest.options).map(([name, value]) => [
      name,
      typeof value === 'function' ? call(name) : value,
    ]),
  )
}

export function useProvided(): Provided {
  const provided = useContext(Context)
  if (provided === undefined) throw new Error("JWP's hooks need a <JwpProvider> above their component")
  return provided
}

export const useConnection: () => ConnectionState = useProvided
