/**
 * Follows a page of the documentation as a reader would: in an empty folder, with real processes, on free ports.
 *
 * Each line of a `sh` block is a command, and a comment line below it is text that the command must print. A `js` block
 * is saved under the last `NAME.mjs` that the page mentions before it.
 */
import { spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { eventually, freePortRange } from '@jwp/transport'
import type { ExecutionContext } from 'ava'
import { ask } from './ask-http.js'
import { steadyEnvironment } from './real-cluster.js'

const root = fileURLToPath(new URL('../../../', import.meta.url))

/** The pages use the ports from the clock's 3779 to the third server's 3783. */
const firstPort = 3779
const portCount = 5
const staysRunning = /jwp (clock|server|up) |jwp sub (?!.*--count)|^node |^curl .*-N /

export interface Step {
  readonly command: string
  readonly expected: readonly string[]
}

export interface Terminal {
  printed(): string
  /** Signals every process of the command, as a terminal does for Ctrl-C. */
  signal(signal: NodeJS.Signals): void
  readonly ended: Promise<number | null>
}

export const readPage = (page: string): string => readFileSync(join(root, page), 'utf8')

export const blocksOf = (markdown: string, language: string): RegExpExecArray[] => [
  ...markdown.matchAll(new RegExp(`^\`\`\`${language}\n([^]*?)^\`\`\`$`, 'gm')),
]

export function stepsOf(markdown: string): Step[] {
  const steps: { command: string; expected: string[] }[] = []
  for (const [, code] of blocksOf(markdown, 'sh'))
    for (const line of code!.trim().split('\n'))
      if (line.startsWith('# ')) steps.at(-1)!.expected.push(line.slice(2))
      else steps.push({ command: line.replace(/ +# .*$/, ''), expected: [] })
  return steps
}

export class Walkthrough {
  readonly folder = mkdtempSync(join(tmpdir(), 'jwp-docs-'))
  readonly environment: Record<string, string> = {
    ...steadyEnvironment,
    JWP_RUNTIME_DIR: this.folder,
    XDG_STATE_HOME: this.folder,
    JWP_CONTEXTS_FILE: join(this.folder, 'contexts.json'),
    JWP_CONTEXT: '',
    PATH: `${join(root, 'node_modules/.bin')}:${process.env['PATH']}`,
    // `npx` must find the checkout's command, and never fetch one.
    npm_config_offline: 'true',
    npm_config_yes: 'false',
  }
  readonly #terminals: (Terminal & { readonly command: string })[] = []
  readonly #t: ExecutionContext
  readonly #base: number

  static async start(t: ExecutionContext): Promise<Walkthrough> {
    return new Walkthrough(t, await freePortRange(portCount))
  }

  private constructor(t: ExecutionContext, base: number) {
    this.#t = t
    this.#base = base
    symlinkSync(join(root, 'node_modules'), join(this.folder, 'node_modules'))
    t.teardown(() => this.#end())
  }

  /** The free port that replaces a port in the documentation. */
  port(documented: number): number {
    return this.#base + documented - firstPort
  }

  save(name: string, text: string): void {
    writeFileSync(join(this.folder, name), this.#withFreePorts(text))
  }

  saveScripts(markdown: string): void {
    for (const block of blocksOf(markdown, 'js')) {
      const names = markdown.slice(0, block.index).match(/\w+\.mjs/g)
      if (names === null) throw new Error(`a code sample has no file name:\n${block[0]}`)
      this.save(names.at(-1)!, block[1]!)
    }
  }

  /** Runs a step, and waits until it has succeeded (or is ready, if long-running) and printed the expected text. */
  async run({ command, expected }: Step): Promise<Terminal> {
    const terminal = this.open(withDefaultPorts(command))
    if (!staysRunning.test(command)) {
      if ((await terminal.ended) !== 0) throw new Error(`"${command}" failed:\n${terminal.printed()}`)
    } else for (const port of portsOpenedBy(command)) await this.#untilHealthy(port)
    for (const text of expected) await untilPrinted(terminal, text)
    return terminal
  }

  open(command: string): Terminal {
    // Run the command from a file, because a `pgrep -f` pattern would match the arguments of `sh -c`.
    const script = `step-${this.#terminals.length}.sh`
    this.save(script, `trap : INT\n${command}\n`)
    const child = spawn('sh', [script], {
      cwd: this.folder,
      detached: true,
      env: { ...process.env, ...this.environment },
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    let printed = ''
    let isOpen = true
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk: Buffer) => (printed += chunk.toString()))
    const ended = new Promise<number | null>((resolve) => child.once('close', resolve)).finally(() => {
      isOpen = false
    })
    const signal = (name: NodeJS.Signals): void => {
      try {
        if (isOpen) process.kill(-child.pid!, name)
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
      }
    }
    const terminal = { command, printed: () => printed, signal, ended }
    this.#terminals.push(terminal)
    return terminal
  }

  #withFreePorts(text: string): string {
    return text.replaceAll(/\b(3779|378[0-3])\b/g, (port) => String(this.port(Number(port))))
  }

  async #untilHealthy(documented: number): Promise<void> {
    await eventually(`port ${documented} is healthy`, async () => {
      const answer = await ask({ port: this.port(documented), path: '/healthz', tls: false })
      return answer?.ok === true ? true : undefined
    })
  }

  async #end(): Promise<void> {
    if (!this.#t.passed)
      for (const each of this.#terminals) this.#t.log(`$ ${each.command}\n${each.printed()}`)
    for (const terminal of this.#terminals) terminal.signal('SIGTERM')
    await Promise.all(this.#terminals.map(({ ended }) => ended))
    rmSync(this.folder, { recursive: true, force: true })
  }
}

export async function untilPrinted(terminal: Terminal, text: string): Promise<void> {
  await eventually(`"${text}" is printed`, () => (terminal.printed().includes(text) ? true : undefined))
}

/** Spells out the ports that a command would take by default, so that they are replaced too. */
function withDefaultPorts(command: string): string {
  if (command.includes('jwp up ')) return `${command} --clock-port 3779 --port-base 3781`
  if (command.includes('jwp server ')) return `${command} --clock localhost:3779`
  return /jwp (pub|sub) /.test(command) && !command.includes('-rp') ? `${command} -rp 3781` : command
}

function portsOpenedBy(command: string): number[] {
  const servers = Number(/jwp up --servers (\d)/.exec(command)?.[1] ?? 0)
  if (servers > 0) return Array.from({ length: servers }, (_, k) => 3781 + k)
  return [...command.matchAll(/-lp (\d+)/g)].map(([, port]) => Number(port))
}
