/** Asks whether a client would get a message that is published to a topic now. */
import type { WhyAnswer } from '@jwp/protocol/internal'
import { get } from '../operator/api.js'
import { Problem } from '../operator/notices.js'
import { Text } from '../operator/text.js'
import { useSubmit } from '../operator/use-submit.js'
import { withQuery } from '../route.js'

const tones = { yes: 'good', later: 'warn', maybe: 'warn', no: 'bad' }

export function WhyForm({ id, user }: { readonly id: string; readonly user: string | undefined }) {
  const { onSubmit, answer, failure } = useSubmit((field) =>
    get<WhyAnswer>(withQuery('clients/why', { id, user, topic: field('topic') })),
  )
  return (
    <>
      <h3 id="why">Would it get this topic?</h3>
      <form class="fields" onSubmit={onSubmit}>
        <input name="topic" aria-labelledby="why" placeholder="Topic" autocapitalize="off" required />
        <button type="submit">Check</button>
      </form>
      <Problem failure={failure} />
      <div class="lines" role="status">
        {answer && (
          <p>
            <span class={`tag ${tones[answer.verdict]}`}>{answer.verdict}</span> <Text of={answer.topic} />
          </p>
        )}
        {answer?.reasons.map(({ info }, index) => (
          <p key={index}>
            <Text of={info} />
          </p>
        ))}
      </div>
    </>
  )
}
