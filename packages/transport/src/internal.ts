/** Shared by JWP's own packages. Unstable: any release may change or remove these names. */
export { ProcessLog, type LogSettings } from './process-log.js'
