/**
 * The base class of connections and rooms. Its type is Node's in a project that has Node's types, and otherwise the
 * part of it that browsers get.
 */
// eslint-disable-next-line @typescript-eslint/ban-ts-comment -- it is an error only in some projects
/** @ts-ignore: a browser's project cannot resolve this. */
import type { EventEmitter as NodeEmitter } from 'node:events'
import { EventEmitter as PlatformEmitter } from './platform.js'

type Listener<Args> = (...args: Args extends unknown[] ? Args : never) => void

interface BrowserEmitter<Events> {
  on<Event extends keyof Events>(event: Event, listener: Listener<Events[Event]>): this
  addListener<Event extends keyof Events>(event: Event, listener: Listener<Events[Event]>): this
  once<Event extends keyof Events>(event: Event, listener: Listener<Events[Event]>): this
  off<Event extends keyof Events>(event: Event, listener: Listener<Events[Event]>): this
  removeListener<Event extends keyof Events>(event: Event, listener: Listener<Events[Event]>): this
  removeAllListeners(event?: unknown): this
  listenerCount(event: keyof Events): number
  emit<Event extends keyof Events>(event: Event, ...args: Parameters<Listener<Events[Event]>>): boolean
}

/** An unresolved import has the type `any`, whose keys are all strings. */
type EmitterClass = string extends keyof typeof NodeEmitter
  ? new <Events>() => BrowserEmitter<Events>
  : typeof NodeEmitter

export const EventEmitter: EmitterClass = PlatformEmitter
