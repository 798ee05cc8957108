/** Components shared by the client list and the client detail card. */
import type { ClientProtocol, ClientSummary } from '@jwp/protocol/internal'
import { numeral } from '../format.js'

export const protocolNames: Readonly<Record<ClientProtocol, string>> = {
  mqtt: 'MQTT',
  json: 'JSON',
  sse: 'SSE',
  http: 'HTTP',
}

const tones = { connected: 'good', connecting: '', offline: '', unreachable: 'bad' }

export const State = ({ state }: Pick<ClientSummary, 'state'>) => (
  <span class={`tag ${tones[state]}`}>{state}</span>
)

export function Lag({ lag, isLagUpperBound }: Pick<ClientSummary, 'lag' | 'isLagUpperBound'>) {
  if (lag === 0) return <>0</>
  return <span class="tag warn">{`${isLagUpperBound ? '≤ ' : ''}${numeral(lag)}`}</span>
}
