/** Publishes one text message as the operator. */
import { timeOf } from '../format.js'
import { change } from '../operator/api.js'
import { Problem } from '../operator/notices.js'
import { useSubmit } from '../operator/use-submit.js'

export function PublishForm({
  topic,
  onPublish,
}: {
  readonly topic: string
  readonly onPublish: () => void
}) {
  const { onSubmit, answer, failure, isBusy } = useSubmit<string>(async (field) => {
    const message = { topic: field('topic'), payload: field('payload'), retain: field('retain') !== '' }
    const { failure } = await change('messages', message)
    if (failure !== undefined) return { failure }
    onPublish()
    return { answer: `Published at ${timeOf(Date.now())}.` }
  })
  return (
    <>
      <h3 id="publish">Publish</h3>
      <form class="stack" aria-labelledby="publish" onSubmit={onSubmit}>
        <label class="stack">
          Topic <input name="topic" defaultValue={topic} autocapitalize="off" spellcheck={false} required />
        </label>
        <label class="stack">
          Payload <textarea name="payload" rows={2} autocapitalize="off" spellcheck={false} />
        </label>
        <div class="fields">
          <button type="submit" class="main" aria-disabled={isBusy}>
            Publish
          </button>
          <label class="check">
            <input type="checkbox" name="retain" /> Retain
          </label>
          <p class="done" role="status">
            {answer}
          </p>
        </div>
        <Problem failure={failure} />
      </form>
    </>
  )
}
