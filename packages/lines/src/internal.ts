/** Shared by JWP's own packages. Unstable: any release may change or remove these names. */
export { certificateOf, setCertificate, type PeerCertificate } from './socket-facts.js'
export { certificatesIn, isSignedBy } from './tls.js'
