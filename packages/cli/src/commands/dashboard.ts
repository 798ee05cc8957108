import { Command } from '@oclif/core/command'
import { defineOptions, toggle } from '@jwp/protocol/options'
import { prose } from '../flags/prose.js'
import { operatorFlags, operatorOptions, operatorSettings } from '../options/operator-options.js'

const dashboardOptions = defineOptions({
  port: { ...operatorOptions.port, help: 'Port of the server that serves the dashboard' },
  host: operatorOptions.host,
  operatorToken: operatorOptions.operatorToken,
  open: { flag: 'open', kind: toggle, help: 'Also open the URL in a browser' },
  json: { flag: 'json', kind: toggle, help: 'Print the URL as a JSON object' },
})

export default class DashboardCommand extends Command {
  static override summary = 'Print a login URL for the live dashboard.'

  static override description = prose(
    "Every server serves a live view of the tree. A browser on the same host can open it directly at the server's address. For\nremote or proxied access, this command prints a single-use URL that expires after 30 seconds. Access lasts while the tab\nstays open.\n\nThe operator token of a local server is found automatically. For a remote server, pass --operator-token and use TLS.\n\nExit codes: 0 printed; 1 cannot open a browser; 2 usage; 4 wrong token; 5 server unreachable.",
  )

  static override usage = 'dashboard [-rh <host>] [-rp <port>] [--open] [flags]'

  static override examples = [
    { description: "Open the local cluster's dashboard", command: 'jwp dashboard --open' },
    { description: 'Use a specific server', command: 'jwp dashboard -rp 3782' },
  ]

  static override flags = operatorFlags(dashboardOptions)

  async run(): Promise<void> {
    const { flags } = await this.parse(DashboardCommand)
    const { runDashboard } = await import('../dashboard/run-dashboard.js')
    await runDashboard(await operatorSettings(dashboardOptions, flags))
  }
}
