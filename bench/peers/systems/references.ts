/**
 * Minimal baseline servers as upper bounds on performance. Most only forward bytes, and one also keeps a total order.
 */
import { freePort } from '@jwp/transport'
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { harnessFolder } from '../harness-folder.js'
import { parentOf, PeerProcesses, untilOpen, type Shape } from '../peer-processes.js'
import { RawConnection } from '../raw-connection.js'
import { whyNotOnPath, type System } from '../system.js'
import { lineWire } from '../wires.js'

export const serverFile = (name: string): string =>
  fileURLToPath(new URL(`../servers/${name}.js`, import.meta.url))
const cSource = fileURLToPath(new URL('native/flood.c', harnessFolder))

/** Returns a server's command, to which its own port and its parent's are appended. */
type Program = (processes: PeerProcesses) => readonly [command: string, ...first: string[]]

const inNode: Program = () => [process.execPath, serverFile('flood')]
const inC: Program = ({ folder }) => {
  const binary = join(folder, 'flood')
  execFileSync('gcc', ['-O2', '-o', binary, cSource])
  return [binary]
}

function flooding(name: string, note: string, isLinked: boolean, program: Program): System {
  return {
    name,
    note,
    whyMissing: () => (program === inC ? whyNotOnPath('gcc') : undefined),
    async start(servers, shape) {
      const processes = await PeerProcesses.of(name, isLinked ? servers : 1)
      const [command, ...first] = program(processes)
      for (const [server, port] of processes.ports.entries()) {
        const parent = parentOf(server, shape)
        const up = parent === undefined ? [] : [String(processes.portOf(parent))]
        processes.start(server, command, [...first, String(port), ...up])
        await untilOpen(port)
      }
      return processes
    },
    connect: (processes, server, _client, role) =>
      RawConnection.open(processes.portOf(server), lineWire(role)),
  }
}

/** Starts a clock, and linked servers that run this file of `servers/`. */
export async function startOrdered(
  program: string,
  servers: number,
  shape: Shape,
  hasJournal = false,
): Promise<PeerProcesses> {
  const processes = await PeerProcesses.of(program, servers)
  const clockPort = await freePort()
  processes.start(undefined, process.execPath, [serverFile('clock'), String(clockPort)])
  await untilOpen(clockPort)
  for (const [server, port] of processes.ports.entries()) {
    const parent = parentOf(server, shape)
    const place =
      parent === undefined
        ? ['root', String(clockPort)]
        : [parent === 0 ? 'below-root' : 'deeper', String(processes.portOf(parent))]
    const journal = hasJournal ? [join(processes.folder, `journal-${server}`)] : []
    processes.start(server, process.execPath, [serverFile(program), String(port), ...place, ...journal])
    await untilOpen(port)
  }
  return processes
}

const ordered: System = {
  name: 'ref-node-ordered',
  note: 'the journey of a message in JWP and nothing else: up, held, clock, log, acknowledged, committed, down',
  whyMissing: () => undefined,
  start: (servers, shape) => startOrdered('ordered', servers, shape),
  connect: (processes, server, _client, role) => RawConnection.open(processes.portOf(server), lineWire(role)),
}

export const references: readonly System[] = [
  ordered,
  flooding('ref-node-tree', 'Node, linked servers, whole runs of lines written to each socket', true, inNode),
  flooding('ref-node', 'the same in one process', false, inNode),
  flooding(
    'ref-c-tree',
    'C with epoll, linked servers, whole runs of lines written to each socket',
    true,
    inC,
  ),
  flooding('ref-c', 'the same in one process', false, inC),
]
