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
    title: 'plain clients get again what was cut under them',
    file: 'server/dist/core/broker/delivery/stream-reader.js',
    from: 'const had = stream.had?.get(run.publisher) ?? 0;',
    to: 'const had = 0;',
    in: 'all',
  },
  {
    title: 'the readers of a topic stay what they were found to be, whoever comes',
    file: 'server/dist/core/broker/sessions/topic-readers.js',
    from: 'this.#wildcards.set(filter, found[0]);\n        this.#forgetFound();',
    to: 'this.#wildcards.set(filter, found[0]);',
    in: 'processes',
  },
  {
    title: 'whoever asks for it reads the inbox of another one',
    file: 'server/dist/core/broker/delivery/subscribing.js',
    from: '!isOwnInbox(filter, username, session?.id) ||',
    to: '',
    in: 'processes',
  },
  {
    title: 'publishers are told the place after the one of their message',
    file: 'server/dist/core/broker/publishing/acknowledgements.js',
    from: 'positions.add(part, first + k);',
    to: 'positions.add(part, first + k + 1);',
    in: 'processes',
  },
  {
    title: 'who gets nothing is not told where the log is',
    file: 'server/dist/core/broker/delivery/control-events.js',
    from: "this.needs.writer.writeNotice({ clients }, { type: 'position-reached', epoch, index })",
    to: 'undefined',
    in: 'processes',
  },
  {
    title: 'a client gets more than its window',
    file: 'server/dist/core/broker/delivery/streams.js',
    from: 'return this.needs.clientWindows.roomOf(only);',
    to: 'return Infinity;',
    in: 'processes',
  },
  {
    title: 'readers that are behind are judged by the rules of now',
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
    title: 'of what was said before the first is left out',
    file: 'server/dist/core/broker/delivery/replay.js',
    from: 'this.#after = Math.min(end, after ?? end);',
    to: 'this.#after = Math.min(end, (after ?? end) + 1);',
    in: 'processes',
  },
  {
    title: 'what was retained cannot be cleared',
    file: 'server/dist/core/broker/retention/retained.js',
    from: "if (retainAt(run, k) === 'clear')\n        return undefined;",
    to: '',
    in: 'processes',
  },
  {
    title: 'what is retained is not sent if something was replayed',
    file: 'server/dist/core/broker/delivery/replay.js',
    from: '(index > this.#after && index <= ',
    to: '(true || index <= ',
    in: 'processes',
  },
]
