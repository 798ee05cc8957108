/** An empty module, kept so that imports of `@jwp/server/scrypt-thread` written for earlier releases still resolve. */
export {}
