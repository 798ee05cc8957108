import { Command } from '@oclif/core/command'
import { argument } from '../flags/argument.js'
import { prose } from '../flags/prose.js'

export default class CompletionCommand extends Command {
  static override summary = 'Print a shell completion script.'

  static override description = prose(
    "Supports bash, zsh and fish. Add the matching line below to your shell's startup file.\n\nExit codes: 0 printed; 2 usage.",
  )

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
