/** One client: its connection, subscriptions, will and last disconnection. */
import type { ClientAnswer, ClientDetail, ClientSummary, SubscriptionReport } from '@jwp/protocol/internal'
import { counted, duration, numeral, timeOf } from '../format.js'
import { Detail, Facts } from '../operator/detail.js'
import { Notices } from '../operator/notices.js'
import { Payload, Text } from '../operator/text.js'
import { usePolled, useRevision } from '../operator/use-polled.js'
import { changed, hashOf, withQuery, type Route } from '../route.js'
import { Lag, protocolNames, State } from './client-parts.js'
import { Kick } from './kick.js'
import { WhyForm } from './why-form.js'

interface ClientCardProps {
  readonly route: Route
  readonly id: string
  readonly user: string | undefined
  readonly onKick: () => void
}

export function ClientCard({ route, id, user, onKick }: ClientCardProps) {
  const [revision, refresh] = useRevision()
  const result = usePolled<ClientAnswer>(withQuery('clients/show', { id, user }), { revision })
  const client = result.answer?.client
  const candidates = result.failure?.candidates
  return (
    <Detail kind="Client" name={id} closed={changed(route, { id: undefined, user: undefined })}>
      <Notices result={result} lacking="connections" />
      {candidates && <Candidates route={route} candidates={candidates} />}
      {client && <Connection client={client} />}
      <Kick
        client={client}
        onKick={() => {
          refresh()
          onKick()
        }}
      />
      {client && <Session client={client} />}
      {client && <WhyForm id={id} user={user} />}
    </Detail>
  )
}

function Candidates({ route, candidates }: { route: Route; candidates: readonly ClientSummary[] }) {
  return (
    <ul class="lines" aria-label="Matching clients">
      {candidates.map(({ id, connection = id, username, protocol, state }) => (
        <li key={`${connection} ${username}`}>
          <a href={changed(route, { id: connection, user: username })}>
            <Text of={id} /> of <Text of={username} />
          </a>{' '}
          {protocolNames[protocol]} <State state={state} />
        </li>
      ))}
    </ul>
  )
}

function Connection({ client }: { readonly client: ClientDetail }) {
  const { state, username, protocol, address, server, sinceMs, inFlight, window, mqtt } = client
  const keepAlive = mqtt?.keepAliveSeconds
  return (
    <Facts
      of={{
        State: <State state={state} />,
        Since: sinceMs && timeOf(sinceMs),
        User: username && <Text of={username} />,
        Protocol: `${protocolNames[protocol]} ${mqtt?.version ?? ''}`,
        Address: address && <Text of={address} />,
        Server: server && <Text of={server} />,
        Lag: <Lag {...client} />,
        Backlog: client.hasMissed === true && 'partly dropped',
        'In flight': numeral(inFlight) + (window === undefined ? '' : ` of ${numeral(window)}`),
        'Keep-alive': keepAlive !== undefined && (keepAlive === 0 ? 'off' : `${keepAlive} s`),
        Session: mqtt && (mqtt.expiryMs === 0 ? 'clean' : `kept for ${duration(mqtt.expiryMs)}`),
      }}
    />
  )
}

const refusals = { acl: 'denied by an ACL rule', quota: 'over a quota', invalid: 'invalid filter' }

function Session({ client }: { readonly client: ClientDetail }) {
  const { subscriptions, filters, refused, will, lastDisconnect: last } = client
  return (
    <>
      <h3>Subscriptions</h3>
      {filters.length === 0 && <p class="soft">None.</p>}
      {filters.length > 0 && (
        <ul class="lines">
          {filters.map((each) => (
            <Subscription key={`${each.group}/${each.filter}`} {...each} />
          ))}
          {subscriptions > filters.length && <li>and {counted(subscriptions - filters.length, 'other')}</li>}
        </ul>
      )}
      {refused.length > 0 && (
        <>
          <h3>Refused subscriptions</h3>
          <ul class="lines">
            {refused.map(({ filter, reason }, index) => (
              <li key={index}>
                <Text of={filter} /> <span class="tag bad">{refusals[reason]}</span>
              </li>
            ))}
          </ul>
        </>
      )}
      {will && (
        <>
          <h3>Will</h3>
          <p>
            <Text of={will.topic} /> <span class="tag">QoS {will.qos}</span>{' '}
            {will.retain && <span class="tag">retained</span>}{' '}
            {will.delayMs > 0 && <span class="tag">after {duration(will.delayMs)}</span>}
          </p>
          <Payload of={will.payload} />
        </>
      )}
      {last && (
        <>
          <h3>Last disconnection</h3>
          <p>
            {timeOf(last.atMs)} at <Text of={last.server} />
            {last.address && <Text of={`, from ${last.address}`} />}: <Text of={last.info} />{' '}
            <span class="tag">{last.reason}</span>
          </p>
        </>
      )}
    </>
  )
}

function Subscription({ filter, qos, isDurable, group, noLocal }: SubscriptionReport) {
  return (
    <li>
      <a href={hashOf('topics', { filter })}>
        <Text of={filter} />
      </a>{' '}
      {qos !== undefined && <span class="tag">QoS {qos}</span>}{' '}
      {isDurable && <span class="tag">durable</span>} {noLocal && <span class="tag">no local</span>}{' '}
      {group !== undefined && (
        <a href={hashOf('groups', { group })}>
          in group <Text of={group} />
        </a>
      )}
    </li>
  )
}
