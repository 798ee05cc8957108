/** Messages between the main thread and the WebSocket clients' worker thread. `page` is a client's index. */
import type { Activity, Endpoint } from '@jwp/client'

export type ToPage =
  | { readonly type: 'open'; readonly page: number; readonly server: Endpoint }
  | { readonly type: 'send'; readonly page: number; readonly ticket: number; readonly activity: Activity }
  | { readonly type: 'leave'; readonly page: number }

export type FromPage =
  /** `info` is the error message if connecting failed. */
  | { readonly type: 'opened'; readonly page: number; readonly info?: string }
  | {
      readonly type: 'broadcast'
      readonly page: number
      readonly activity: Activity
      readonly timestamp: number
    }
  | { readonly type: 'missed'; readonly page: number; readonly count: number }
  | {
      readonly type: 'changed'
      readonly page: number
      readonly what: string
      /** The server that the client is currently connected to. */
      readonly server: Endpoint | undefined
    }
  /** `info` is the error message if the send failed. */
  | { readonly type: 'settled'; readonly page: number; readonly ticket: number; readonly info?: string }
