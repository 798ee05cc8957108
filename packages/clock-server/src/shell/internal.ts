/** For JWP's own packages. These names may change in any release. */
export { credentialsFault } from './etcd/check-credentials.js'
