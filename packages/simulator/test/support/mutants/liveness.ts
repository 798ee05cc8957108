/** The rules that keep a cluster committing while a fault lasts. */
import type { Mutant } from './mutant.js'

const folder = 'server/dist/core/replication'

export const livenessMutants: readonly Mutant[] = [
  {
    title: 'a root that cannot reach the clock server keeps waiting for a lost in-sync member',
    file: `${folder}/strict/blocked-root.js`,
    from: '? this.#missingUntilMs :',
    to: '? undefined :',
    in: 'strict-outages',
  },
  {
    title: 'a root stays root although too few servers can reach it for it to commit',
    file: `${folder}/strict/blocked-root.js`,
    from: ': this.#invitingUntilMs;',
    to: ': undefined;',
    in: 'strict-outages',
  },
  {
    title: 'a root that has stepped down resumes its term although another in-sync server could become root',
    file: `${folder}/strict/blocked-root.js`,
    from: ' && mayClaim !== true',
    to: '',
    in: 'strict-outages',
  },
  {
    title: 'in an election, servers defer to a candidate that reaches too few servers to commit',
    file: `${folder}/strict/takeover.js`,
    from: ' && !this.#reachesTooFew',
    to: '',
    in: 'strict-outages',
  },
  {
    title: 'a server that left the in-sync set never reattaches directly to the root',
    file: `${folder}/strict/move-up.js`,
    from: ' || standing?.hasFreeSlot === true',
    to: '',
    in: 'strict-outages',
  },
  {
    title: "a child with a stalled disk still counts against its parent's limit on children",
    file: `${folder}/tree/children.js`,
    from: 'this.subtreeOf(child).isDiskStalled !== true',
    to: 'true',
    in: 'strict-outages',
  },
  {
    title: 'a full server keeps redirecting to unreachable children',
    file: `${folder}/tree/join-requests.js`,
    from: ' && message.insists !== true',
    to: '',
    in: 'outages',
  },
  {
    title: 'slow connection times measured during a partition lengthen the timeouts of the next election',
    file: `${folder}/tree/parent-search.js`,
    from: 'retry.reset(why.first);',
    to: '',
    in: 'outages',
  },
  {
    title: 'a handshake that a partition delayed stretches the heartbeat timeout',
    file: `${folder}/tree/link-router.js`,
    from: 'liveness.replied(peer);',
    to: '',
    in: 'strict-outages',
  },
  {
    title: 'a root with a hung disk stays root',
    file: `${folder}/tree/child-handover.js`,
    from: 'inSync.hasSuccessorAt(Math.min(log.last, persistence.storedIndex + 1))',
    to: 'false',
    in: 'outages',
  },
  {
    title: 'a server whose disk works again still sends its clients away',
    file: `${folder}/storage/disk-watch.js`,
    from: 'this.needs.role.isDiskStalled && this.isSlow',
    to: 'this.needs.role.isDiskStalled',
    in: 'outages',
    breaks: 'clients move only from a slow disk to a fast one',
  },
  {
    title: 'a server takes the clients of a stalled disk without testing its own',
    file: 'server/dist/core/broker/placement/balance.js',
    from: 'offer.diskStalled !== true',
    to: 'true',
    in: 'outages',
    breaks: 'clients move only from a slow disk to a fast one',
  },
  {
    title: 'a starting server waits for its paused parent although others would accept it',
    file: `${folder}/tree/named-parent.js`,
    from: 'Math.max(windowEndsMs, sinceMs + this.needs.options.timing.rememberedAfterMs)',
    to: 'sinceMs + 60_000',
    in: 'outages',
  },
]
