/**
 * @jwp/transport: links between servers, the shared port, admission limits, logging and metrics. Applications need
 * nothing from this package: they use `@jwp/client` or `@jwp/server`.
 */

// These exports are meant for JWP's own packages, and stay public only because they have been released. Add new
// internal exports to `@jwp/transport/internal`.
export { addressGroup } from './address-group.js'
export { AddressRanges } from './address-ranges.js'
export * from './admission.js'
export { dialLink } from './dial-link.js'
export * from './eventually.js'
export * from './first-bytes.js'
export { packFrame, unpackFrame } from './frame.js'
export { FrameSplitter } from './frame-splitter.js'
export * from './free-ports.js'
export { bearerOf, isSameText, whyNoAccess, type HttpAccessOptions } from './http-access.js'
export { answerWithoutEnd, failRequest, liveStreamHeaders } from './http-gate.js'
export { HttpRouter, jsonAnswer, type HttpAnswer, type HttpRoute } from './http-router.js'
export * from './link.js'
export { LogFile } from './log-file.js'
export * from './log-sink.js'
export * from './make-folder.js'
export * from './memory-link.js'
export { MetricsRegistry } from './metrics-registry.js'
export { loadPromClient } from './prom-client.js'
export { defaultLinkLimits } from './net-link.js'
export { FullPools } from './full-pools.js'
export { unauthenticatedShare, unauthenticatedLimit, type UnauthenticatedLimit } from './open-files.js'
export * from './pace.js'
export * from './process-lock.js'
export { readProxyHeader, type ProxyHeader } from './proxy-header.js'
export { whyForeign, type WebAccessOptions } from './web-access.js'
export * from './wait-until.js'
export * from './relay.js'
export { type Flow } from './relayed-connection.js'
export * from './shared-port.js'
