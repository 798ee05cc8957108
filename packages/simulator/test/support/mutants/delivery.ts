/** Subscriptions, ACLs, replays and acknowledgements. */
import type { Mutant } from './mutant.js'

export const deliveryMutants: readonly Mutant[] = [
  {
    title: 'an event stream that is resumed within its history sends that history again',
    file: 'server/dist/core/protocols/http/event-session.js',
    from: 'index <= pending[progress] || ',
    to: '',
    in: 'none',
  },
  {
    title: 'clients without protocol extensions get duplicates after a log truncation',
    file: 'server/dist/core/broker/delivery/stream-reader.js',
    from: 'const had = stream.had?.get(run.publisher) ?? 0;',
    to: 'const had = 0;',
    in: 'all',
  },
  {
    title: "a topic's cached subscribers are not updated for a new wildcard filter",
    file: 'server/dist/core/broker/sessions/topic-readers.js',
    from: 'this.#wildcards.set(filter, found[0]);\n        this.#forgetFound();',
    to: 'this.#wildcards.set(filter, found[0]);',
    in: 'processes',
  },
  {
    title: "any client can subscribe to another client's inbox",
    file: 'server/dist/core/broker/delivery/subscribing.js',
    from: '!isOwnInbox(filter, username, session?.id) ||',
    to: '',
    in: 'processes',
  },
  {
    title: 'publish acknowledgements give a log index that is one too high',
    file: 'server/dist/core/broker/publishing/acknowledgements.js',
    from: 'positions.add(part, first + k);',
    to: 'positions.add(part, first + k + 1);',
    in: 'processes',
  },
  {
    title: 'a subscriber without matching messages gets no position updates',
    file: 'server/dist/core/broker/delivery/control-events.js',
    from: "this.needs.writer.writeNotice({ clients }, { type: 'position-reached', epoch, index })",
    to: 'undefined',
    in: 'processes',
  },
  {
    title: 'a client gets more messages than its receive window allows',
    file: 'server/dist/core/broker/delivery/streams.js',
    from: 'return this.needs.clientWindows.creditOf(only);',
    to: 'return Infinity;',
    in: 'processes',
  },
  {
    title: "lagging subscribers are checked against the current ACLs instead of those at the message's index",
    file: 'server/dist/core/broker/acl/reading-rights.js',
    from: 'rules = permissions.forMessageAt(index)',
    to: 'rules = permissions.now',
    in: 'all',
  },
  {
    title: 'a client without a name or id escapes a deny rule with a placeholder',
    file: 'server/dist/core/broker/acl/rule.js',
    from: "? ['+'] : ['+', value]",
    to: "? [] : ['+', value]",
    in: 'all',
  },
  {
    title: 'a replay omits its first message',
    file: 'server/dist/core/broker/delivery/replay.js',
    from: 'this.#after = Math.min(end, after ?? end);',
    to: 'this.#after = Math.min(end, (after ?? end) + 1);',
    in: 'processes',
  },
  {
    title: 'a retained message cannot be cleared',
    file: 'server/dist/core/broker/retention/retained.js',
    from: "if (retainAt(run, k) === 'clear')\n        return undefined;",
    to: '',
    in: 'processes',
  },
  {
    title: 'retained messages are not sent after a replay',
    file: 'server/dist/core/broker/delivery/replay.js',
    from: '(index > this.#after && index <= ',
    to: '(true || index <= ',
    in: 'processes',
  },
]
