/** Answers `{"command":"GET_TIME"}` from any client with the wall-clock time. */
import type { LineConnection } from '@jwp/lines'
import type { LeadershipState } from './clock-engine.js'

/** Among replicated clocks only the leader answers, or a client that asked two of them could see time go backwards. */
export function answerTime(connection: LineConnection, leadership: () => LeadershipState | undefined): void {
  const refuse = (info: string): void => {
    connection.writeCommand({ command: 'INVALID_MESSAGE', info })
    connection.close()
  }
  connection.onValue = (value) => {
    const command = (value as { command?: unknown } | null)?.command
    if (command !== 'GET_TIME') {
      refuse(
        typeof command === 'string'
          ? 'a clock answers GET_TIME only'
          : 'the received message did not contain a command',
      )
      return
    }
    connection.writeCommand(timeOf(leadership()))
    connection.close()
  }
  connection.onGarbled = refuse
}

function timeOf(leadership: LeadershipState | undefined): object {
  if (leadership === undefined || leadership.isLeader)
    return { command: 'CLOCK_RESPONSE', time: String(Date.now()) }
  const { leader } = leadership
  return { command: 'NOT_LEADER', ...(leader && { hostname: leader.host, port: leader.port }) }
}
