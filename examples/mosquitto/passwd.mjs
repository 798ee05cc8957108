// Checks logins against a file of mosquitto_passwd, which is read again when it changes:
//   jwp server -lp 1883 --auth-command 'node passwd.mjs /etc/mosquitto/passwd'
import { createHash, pbkdf2Sync, timingSafeEqual } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import { createInterface } from 'node:readline'

const [file] = process.argv.slice(2)
/** `$6$SALT$HASH` is salted SHA-512, from Mosquitto 1. `$7$ITERATIONS$SALT$HASH` is PBKDF2. */
const hashed = /^\$(?:6|7\$([1-9]\d{0,6}))\$([A-Za-z\d+/]+=*)\$([A-Za-z\d+/]{86}==)$/
let users = new Map()
let version

function readUsers() {
  const { ino, size, mtimeMs } = statSync(file)
  if (version === `${ino} ${size} ${mtimeMs}`) return
  const bytes = readFileSync(file)
  const encoding = { 0xff: 'utf-16le', 0xfe: 'utf-16be' }[bytes[0]] ?? 'utf-8'
  const lines = new TextDecoder(encoding).decode(bytes).split(/\r\n?|\n/)
  users = new Map()
  for (const [k, line] of lines.entries()) {
    if (/^\s*(#|$)/.test(line)) continue
    const [name, hash = '', ...more] = line.split(':').map((field) => field.trim())
    const parts = more.length === 0 ? hashed.exec(hash) : null
    if (parts !== null) users.set(name, parts)
    else
      console.error(
        `${file}:${k + 1}: ignored, not NAME:$6$… or NAME:$7$…; mosquitto_passwd -U hashes plain passwords`,
      )
  }
  if (users.size === 0) console.error(`${file} has no users`)
  version = `${ino} ${size} ${mtimeMs}`
}

function isRight({ username, secret }) {
  if (!users.has(username) || typeof secret !== 'string') return false
  const [, iterations, encodedSalt, expected] = users.get(username)
  const salt = Buffer.from(encodedSalt, 'base64')
  const hash =
    iterations === undefined
      ? createHash('sha512').update(secret).update(salt).digest()
      : pbkdf2Sync(secret, salt, Number(iterations), 64, 'sha512')
  return timingSafeEqual(hash, Buffer.from(expected, 'base64'))
}

try {
  if (file === undefined) throw new Error('usage: node passwd.mjs FILE')
  for await (const line of createInterface({ input: process.stdin })) {
    readUsers()
    console.log(JSON.stringify({ allowed: isRight(JSON.parse(line)) }))
  }
} catch (error) {
  // Without an answer, clients are told to retry rather than that their password is wrong.
  console.error(error.message)
  process.exit(1)
}
