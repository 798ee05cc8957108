/** The file of `jwp retention export` and `jwp retention apply`. Its limits are written as the flags are. */
import { ageText, hasLimit, maxPolicies, sizeText, whyNoRetentionFilter } from '@jwp/protocol'
import { count, type OptionKind } from '@jwp/protocol/options'
import { policyAge, policyBytes } from '../../shared/options/history-kinds.js'
import type { Policy } from './retention-plan.js'
import { checkedBy, type RuleFormat } from './rule-file.js'

export const retentionFormat: RuleFormat<Policy> = {
  list: 'policies',
  fields: ['filter', 'age', 'messages', 'bytes'],
  example: '{ filter: "chat/#", age: 30d }',
  maxItems: maxPolicies,
  keyOf: ({ filter }) => filter,
  read(fields) {
    const policy = {
      filter: fields.required('filter', checkedBy(whyNoRetentionFilter)),
      ageMs: fields.optional('age', limitOf(policyAge)),
      messages: fields.optional('messages', (text) =>
        text.toLowerCase() === 'unlimited' ? unlimited : limitOf(count('messages'))(text),
      ),
      bytes: fields.optional('bytes', limitOf(policyBytes)),
    }
    return hasLimit(policy) ? normalised(policy) : fields.reject('a policy requires age, messages or bytes')
  },
  write: ({ filter, ageMs, messages, bytes }) => ({
    filter,
    age: ageMs && ageText(ageMs),
    messages: messages === unlimited ? 'unlimited' : messages,
    // Write small sizes in kB, because the parser rejects a number below 1,024 that has no unit.
    bytes: bytes && (bytes < 1_024 ? `${bytes / 1_000}kB` : sizeText(bytes)),
  }),
}

function limitOf(kind: OptionKind<number>): (text: string) => number {
  return (text) => {
    const limit = kind.read(text)
    if (Number.isSafeInteger(limit) && limit > 0) return limit
    throw new Error(
      limit < 1 ? 'a limit must be more than 0; leave it out for no limit' : 'it is out of range',
    )
  }
}

/**
 * The message count that means "no limit". It represents a policy without any limits, which concurrent changes can
 * produce.
 */
const unlimited = Number.MAX_SAFE_INTEGER

/** Converts a policy to a canonical form, so that one read from a file can be compared with one that a server lists. */
export function normalised(policy: Policy): Policy {
  const limited = policy.messages === unlimited ? { ...policy, messages: undefined } : policy
  return hasLimit(limited) ? limited : { ...policy, messages: unlimited }
}
