import { visibleText } from '@jwp/protocol'
import { activeContext } from '../context/active-context.js'

/** Asks on stderr. Anything but a yes, including the end of the input, is a no. */
export async function isConfirmed(question: string): Promise<boolean> {
  const { createInterface } = await import('node:readline')
  const { name, elsewhere } = activeContext() ?? {}
  const where = elsewhere === undefined ? `in the context ${name}` : `in the cluster at ${elsewhere}`
  const asked = name === undefined ? question : question.replace(/\??$/, () => ` ${where}?`)
  process.stderr.write(`${visibleText(asked)} [y/N] `)
  const lines = createInterface({ input: process.stdin })
  try {
    for await (const line of lines) return /^y(es)?$/i.test(line.trim())
    return false
  } finally {
    lines.close()
  }
}
