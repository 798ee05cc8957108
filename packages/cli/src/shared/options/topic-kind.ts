/** An option kind that validates a topic name. */
import { whyNoTopic } from '@jwp/protocol'
import type { OptionKind } from '@jwp/protocol/options'

export const topic: OptionKind<string> = {
  placeholder: '<topic>',
  unit: undefined,
  read: (text) => {
    const whyNot = whyNoTopic(text)
    if (whyNot !== undefined) throw new Error(`invalid topic ${JSON.stringify(text)}: ${whyNot}`)
    return text
  },
  complaint: whyNoTopic,
  show: (text) => text,
}
