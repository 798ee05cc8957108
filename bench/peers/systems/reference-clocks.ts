/** Minimal Node clocks as an upper bound on performance, queried per number or per range. */
import { PeerProcesses, untilOpen } from '../peer-processes.js'
import { RawConnection } from '../raw-connection.js'
import type { ClockSystem } from '../system.js'
import { numberWire } from '../wires.js'
import { serverFile } from './references.js'

async function start(): Promise<PeerProcesses> {
  const processes = await PeerProcesses.of('ref-node-clock', 1)
  processes.start(0, process.execPath, [serverFile('clock'), String(processes.portOf(0))])
  await untilOpen(processes.portOf(0))
  return processes
}

const one = Buffer.from('1\n')

export const referenceClocks: readonly ClockSystem[] = [
  {
    name: 'ref-node-clock',
    note: 'Node, a line for each number, all answers to one read in one write',
    whyMissing: () => undefined,
    start,
    async connect(processes, onGrant) {
      const connection = await RawConnection.open(processes.portOf(0), numberWire(0, 1, onGrant))
      return { request: () => connection.write(one), close: () => connection.close() }
    },
  },
  {
    name: 'ref-node-clock-range',
    note: 'the same server, asked at once for all numbers that are wanted at the moment',
    whyMissing: () => undefined,
    start,
    async connect(processes, onGrant) {
      const asked: number[] = []
      let wanted = 0
      let isScheduled = false
      const wire = numberWire(0, 1, (first) => {
        const count = asked.shift() ?? 0
        for (let k = 0; k < count; k++) onGrant(first + k)
      })
      const connection = await RawConnection.open(processes.portOf(0), wire)
      const ask = (): void => {
        isScheduled = false
        asked.push(wanted)
        connection.write(Buffer.from(`${wanted}\n`))
        wanted = 0
      }
      return {
        request: () => {
          wanted++
          if (isScheduled) return
          isScheduled = true
          process.nextTick(ask)
        },
        close: () => connection.close(),
      }
    },
  },
]
