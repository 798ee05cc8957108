import { argument } from '../shared/flags/argument.js'
import { defineCommand } from '../shared/flags/define-command.js'

export default defineCommand({
  summary: 'Print a shell completion script.',
  description:
    "Supports bash, zsh and fish. Add the matching line below to your shell's startup file.\n\nExit codes: 0 printed; 2 usage.",
  usage: 'completion bash|zsh|fish',
  examples: {
    'In ~/.bashrc or ~/.zshrc': 'source <(jwp completion bash)',
    'In ~/.config/fish/config.fish': 'jwp completion fish | source',
  },
  args: {
    shell: argument({ required: true, options: ['bash', 'zsh', 'fish'], description: 'Your shell' }),
  },
  async run(settings, { command }) {
    const { shells } = await import('../actions/completion/scripts.js')
    process.stdout.write(shells[settings.shell as keyof typeof shells](command.config.commands))
  },
})
