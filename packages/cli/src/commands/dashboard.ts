import { visibleText } from '@jwp/protocol'
import { text, toggle } from '@jwp/protocol/options'
import { operatorCommand } from '../shared/access/operator-command.js'
import { operatorOptions } from '../shared/access/operator-options.js'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { print, printJson } from '../shared/terminal/print.js'

export default operatorCommand({
  summary: 'Print a login URL for the live dashboard.',
  description:
    "Every server serves a live view of the tree. A browser on the same host can open it directly at the server's address. For\nremote or proxied access, this command prints a single-use URL that expires after 30 seconds. Access lasts while the tab\nstays open, for an operator at most a day.\n\nWithout --operator, the URL shows only the tree. With it, the URL also opens the Clients, Topics and Groups views, with\nmessage payloads and actions such as kicking and publishing, so share it only with operators.\n\nThe operator token of a local server is found automatically. For a remote server, pass --operator-token and use TLS.\n\nExit codes: 0 printed; 1 cannot open a browser; 2 usage; 4 wrong token; 5 server unreachable.",
  usage: 'dashboard [-rh <host>] [-rp <port>] [--open] [--operator] [flags]',
  examples: {
    "Open the local cluster's dashboard": 'jwp dashboard --open',
    'Include clients, topics and groups': 'jwp dashboard --operator --open',
    'Log in through a proxy': 'jwp dashboard --operator --url https://jwp.example',
  },
  options: {
    port: { ...operatorOptions.port, help: 'Port of the server that serves the dashboard' },
    open: { flag: 'open', kind: toggle, help: 'Also open the URL in a browser' },
    url: {
      flag: 'url',
      kind: text('<url>'),
      otherwise: 'the address that this command connects to',
      help: 'The address at which browsers reach the cluster, such as that of a proxy',
    },
    operator: {
      flag: 'operator',
      kind: toggle,
      help: 'Also grant the Clients, Topics and Groups views, with payloads and actions',
    },
    json: { flag: 'json', kind: toggle, help: 'Print the URL as a JSON object' },
  },
  async run({ open, operator, json, url }, server) {
    if (url !== undefined && !(/^https?:\/\/[^?#]+$/i.test(url) && URL.canParse(url)))
      throw CliFailure.usage(
        '--url must be an http or https address',
        'jwp dashboard --url https://jwp.example',
      )
    const { code } = await server.ask<{ code: unknown }>('/tree/code', operator ? { operator } : {})
    const { host, port, tls } = server.place
    const origin = `${tls === undefined ? 'http' : 'https'}://${host.includes(':') ? `[${host}]` : host}:${port}`
    const base = new URL(url ?? origin).href.replace(/(\/tree)?\/*$/, '')
    const address = `${base}/tree#code=${visibleText(String(code))}`
    if (json) printJson({ address })
    else print(address)
    const { openBrowser } = await import('../actions/dashboard/open-browser.js')
    if (open && !(await openBrowser(address)))
      throw CliFailure.failed('cannot open a browser', 'open the address above within 30 seconds')
  },
})
