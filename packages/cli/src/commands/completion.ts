import { Command } from '@oclif/core/command'
import { argument } from '../flags/argument.js'
import { prose } from '../flags/prose.js'

export default class CompletionCommand extends Command {
  static override summary = 'Print a script that lets your shell complete commands and flags.'

  static override description =
    prose(`The script is for bash, zsh or fish. Put the line below into the file that your shell reads at its start.

Exit codes: 0 printed; 2 usage.`)

  static override usage = 'completion bash|zsh|fish'

  static override examples = [
    { description: 'In ~/.bashrc or ~/.zshrc', command: 'source <(jwp completion bash)' },
    { description: 'In ~/.config/fish/config.fish', command: 'jwp completion fish | source' },
  ]

  static override args = {
    shell: argument({ required: true, options: ['bash', 'zsh', 'fish'], description: 'Your shell' }),
  }

  static override flags = {}

  async run(): Promise<void> {
    const { args } = await this.parse(CompletionCommand)
    const { shells } = await import('../completion/scripts.js')
    process.stdout.write(shells[args.shell as keyof typeof shells](this.config.commands))
  }
}
