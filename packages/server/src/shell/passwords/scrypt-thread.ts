/** The released entry point `@jwp/server/scrypt-thread`. It has no exports, and importing it has no effect. */
export {}
