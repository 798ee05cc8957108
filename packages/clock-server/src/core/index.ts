/** The pure state machines of the standalone and the replicated clock, shared by production and the simulator. */
export * from './clock-core.js'
export * from './lease-record.js'
export * from './leadership-facts.js'
export * from './leadership.js'
export * from './shared-clock.js'
