/** The slash commands of the interactive `jwp client`. */
import { didYouMean } from '../../shared/terminal/did-you-mean.js'

export interface TerminalCommand {
  readonly name: 'help' | 'join' | 'leave' | 'msg' | 'who' | 'passwd' | 'quit'
  /** The command's arguments, as shown by `/help`. */
  readonly takes?: string
  readonly does: string
}

export const terminalCommands: readonly TerminalCommand[] = [
  { name: 'help', does: 'list commands' },
  { name: 'join', takes: 'TOPIC', does: 'subscribe and publish to a topic' },
  { name: 'leave', takes: '[TOPIC]', does: 'unsubscribe from a topic (default: the current one)' },
  { name: 'msg', takes: 'NAME TEXT', does: 'send a direct message' },
  { name: 'who', does: 'list online users' },
  { name: 'passwd', does: 'change your password (prompts without echo)' },
  { name: 'quit', does: 'log out and quit (same as Ctrl-D)' },
]

/** The lines of `/help`. */
export function helpLines(): string[] {
  const forms: (readonly [form: string, does: string])[] = [
    ['text', 'is published as {"text": "text"}'],
    ['{"any": "JSON"}', 'is published as it is'],
    ['//text', 'is published as {"text": "/text"}'],
    ...terminalCommands.map(
      ({ name, takes, does }) => [takes === undefined ? `/${name}` : `/${name} ${takes}`, does] as const,
    ),
  ]
  const width = Math.max(...forms.map(([form]) => form.length))
  return forms.map(([form, does]) => `${form.padEnd(width)}  ${does}`)
}

/** Looks a command up by name. For an unknown name, returns an error message. */
export function terminalCommandOf(typed: string): TerminalCommand['name'] | { readonly info: string } {
  const known = terminalCommands.find(({ name }) => name === typed.toLowerCase())
  if (known !== undefined) return known.name
  const meant = didYouMean(
    typed,
    terminalCommands.map(({ name }) => name),
  )
  const instead = meant === undefined ? 'see /help' : `did you mean /${meant}?`
  return {
    info: `unknown command /${typed}: ${instead} (nothing was published; type /${`/${typed}`} to send it as text)`,
  }
}
