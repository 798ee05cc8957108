import { randomBytes } from 'node:crypto'

/**
 * 24 letters and digits, which are 142 random bits. A spreadsheet would take a leading "-" for a formula, and a command
 * for a flag.
 */
export function randomPassword(): string {
  const password = randomBytes(18).toString('base64url')
  return /[-_]/.test(password) ? randomPassword() : password
}
