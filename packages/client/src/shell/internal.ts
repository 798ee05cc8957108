/** Shared by JWP's own packages. Unstable: any release may change it. */
export { keepAllPayloads } from './raw-payload.js'
