/** Shared by JWP's own packages. Unstable: any release may change or remove these names. */
export { briefLookupWaitMs, hostNames } from './host-names.js'
