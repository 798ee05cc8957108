/**
 * The script language of transcripts:
 *
 *   tree     a > b > d > e, a > c     starts servers, as comma-separated paths from parent to child
 *   strict   a, b, c                  strict mode, with clocks and etcd on these hosts; the first leads etcd
 *   start    g under a                one more server ("start g alone" founds a tree of its own)
 *   client   x at e                   a client that logs in at e, and knows the other servers, too
 *   client   r at e for team/#, a     subscribes to these filters, and gets broadcasts
 *   client   w at c to team/red       publishes to this topic
 *   join     r lobby                  subscribes to another filter ("unjoin r lobby" unsubscribes)
 *   twin     y of x at c              a second client resumes x's session at c
 *   say      x "hello"
 *   mqtt     m at b for team/#        an MQTT client, which subscribes at QoS 2 and reconnects to any server
 *   publish  m team/red "hello"       it publishes at QoS 2
 *   worker   w at b for jobs/#        a member of the group "g": a job takes 100 ms, and every third fails both attempts
 *   member   x at a dies after 9ms    joins the room "lobby" and watches it; without "dies", it lives on
 *   watch                             an operator opens $sys/clients to everyone
 *   register ann at b                 registers with the password "right", and disconnects
 *   login    ann at e with "right"    tries a login with this password, and disconnects
 *   purge    team/# at b              an operator purges these topics
 *   history  team/# at b              an anonymous client reads the newest page
 *   stall    b                        its links to other servers are full: the log waits, short messages pass
 *   unstall                           ends the stall
 *   crash    b                        SIGKILL ("crash b, d": both at once; "crash clock")
 *   restart  b under a                restarts a dead server ("restart clock")
 *   foreign  b                        an incompatible server replaces the dead b, and tries to join
 *   leave    b                        SIGTERM
 *   drain    b                        an operator drains b ("undrain b" cancels that)
 *   part     b, d                     partitions these hosts from all others
 *   heal                              ends the partition
 *   advance  3000ms
 *   show     polls                    records more: see the topics in transcript-recorder.ts
 *   seed     3                        sets the random seed, which decides, for example, which frames a crash loses
 */
export interface Command {
  readonly verb: string
  readonly rest: string
}

export interface TranscriptFile {
  /** The script's source text, including comments. */
  readonly script: string
  readonly commands: readonly Command[]
  /** The expected output. */
  readonly story: string
}

const ruler = '----\n'

export function parseTranscript(text: string): TranscriptFile {
  const at = text.indexOf(ruler)
  const script = at === -1 ? text : text.slice(0, at)
  const commands: Command[] = []
  for (const line of script.split('\n')) {
    const trimmed = line.trim()
    if (trimmed === '' || trimmed.startsWith('#')) continue
    const [verb = '', ...rest] = trimmed.split(/\s+/)
    commands.push({ verb, rest: rest.join(' ') })
  }
  return { script, commands, story: at === -1 ? '' : text.slice(at + ruler.length) }
}

export function formatTranscript(script: string, story: string): string {
  return `${script.trimEnd()}\n${ruler}${story}`
}

/** `a > b > d, a > c`: pairs of server and parent, in the order in which they start. */
export function parseTree(text: string): { name: string; parent: string | undefined }[] {
  const servers = new Map<string, string | undefined>()
  for (const line of text.split(',')) {
    const names = line.split('>').map((name) => name.trim())
    names.forEach((name, i) => {
      if (!servers.has(name)) servers.set(name, names[i - 1])
    })
  }
  return [...servers].map(([name, parent]) => ({ name, parent }))
}

export const listOf = (text: string): string[] => text.split(',').map((name) => name.trim())
