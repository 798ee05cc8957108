/** Loaded before a command: sends it SIGTERM in the middle of its imports, or while its bundle is loaded. */
import { registerHooks } from 'node:module'
import vm from 'node:vm'

let isSent = false
registerHooks({
  resolve(specifier, context, next) {
    if (specifier.startsWith('@oclif/') && !isSent) {
      isSent = true
      process.kill(process.pid, 'SIGTERM')
    }
    return next(specifier, context)
  },
})

vm.Script = class extends vm.Script {
  constructor(...[code, options]: ConstructorParameters<typeof vm.Script>) {
    process.kill(process.pid, 'SIGTERM')
    super(code, options)
  }
}
