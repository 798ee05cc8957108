/**
 * The entry point of `npm run bench`; `--help` lists all benchmarks. By default it compares JWP with other brokers
 * (bench/peers/README.md). `own` measures JWP alone, and `growth` and `announcements` run in the simulator. Benchmarks
 * report figures, and only `stalls` has a performance threshold.
 */
import { cpus } from 'node:os'
import { runAnnouncements } from './announcements.js'
import { measureFailover } from './clock-failover.js'
import { runGrowth } from './growth.js'
import { measureHealing } from './healing.js'
import { fullLogRows, runFullLog } from './history/full-log.js'
import { runHistory } from './history/index.js'
import { runScaling } from './history/scaling.js'
import { measureHostFailover } from './host-failover.js'
import { peersUsage, runPeers } from './peers/index.js'
import { measureLivePage } from './live-page.js'
import { measureOperatorQueries } from './operator-queries.js'
import { measureAddingUsers, measurePasswordFailover } from './passwords.js'
import { measurePhone } from './phone.js'
import { measurePlayground } from './playground.js'
import { runQuotas } from './quotas.js'
import { measureReconnect } from './reconnect.js'
import { rehearsalUsage, runRehearsal } from './rehearsal/index.js'
import { measureSilentCut } from './silent-cut.js'
import { runStalls, stallsUsage } from './stalls/index.js'
import { measureStorm } from './storm/index.js'
import { measureOverload } from './storm/overload.js'
import { drawSpreads, type Spread } from './spread.js'

type Benches = Readonly<Record<string, (rounds: number) => Promise<Spread[]>>>

const ownBenches: Benches = {
  healing: measureHealing,
  reconnect: measureReconnect,
  passwords: (rounds) => measurePasswordFailover(rounds, 'generated'),
  'passwords-chosen': (rounds) => measurePasswordFailover(rounds, 'chosen'),
  'add-users': measureAddingUsers,
  storm: (rounds) => measureStorm(rounds, false),
  'storm-tls': (rounds) => measureStorm(rounds, true),
  'silent-cut': measureSilentCut,
  clock: measureFailover,
  'live-page': measureLivePage,
  'operator-queries': measureOperatorQueries,
  playground: measurePlayground,
}
const benches: Benches = {
  ...ownBenches,
  phone: measurePhone,
  'host-failover': measureHostFailover,
  overload: (rounds) => measureOverload(rounds, true),
  'overload-default': (rounds) => measureOverload(rounds, false),
}

const usage = `${peersUsage}
npm run bench -- own [--rounds N] [--json]         figures of JWP alone, with their spread (--rounds: 5)
npm run bench -- ${Object.keys(ownBenches).join('|')} …
npm run bench -- phone [--rounds N] [--json]       a page on a slow link, beside Socket.IO (needs root)
npm run bench -- host-failover [--rounds N]        N failures of one host of three, in strict mode (needs root)
npm run bench -- overload|overload-default …       the root's kill, with 1,800 devices and a twentieth of a core per server
npm run bench -- growth|announcements [options]    networks in the simulator
npm run bench -- history [GB…]                      history on disk (default: 0.5 and 5 GB)
npm run bench -- full-log [ROW…] [--case WORD]      costs with a full log: ${fullLogRows.join(', ')}
npm run bench -- scaling [WORD]                     CPU per request, by the number of topics and ACL rules
npm run bench -- quotas [NAME…]                     the heap that one user can fill
${stallsUsage}${rehearsalUsage}`

const argv = process.argv.slice(2)
if (argv[0] === '--help' || argv[0] === '-h' || argv[0] === 'help') {
  process.stdout.write(usage)
  process.exit(0)
}
// These benchmarks print their own tables instead of figures with a spread.
if (argv[0] === 'growth') {
  runGrowth(argv.slice(1))
  process.exit(0)
}
if (argv[0] === 'announcements') {
  runAnnouncements(argv.slice(1))
  process.exit(0)
}
if (argv[0] === 'history') {
  await runHistory(argv.slice(1))
  process.exit(0)
}
if (argv[0] === 'full-log') {
  await runFullLog(argv.slice(1))
  process.exit(0)
}
if (argv[0] === 'scaling') {
  await runScaling(argv.slice(1))
  process.exit(0)
}
if (argv[0] === 'quotas') {
  await runQuotas(argv.slice(1))
  process.exit(0)
}
if (argv[0] === 'stalls') process.exit(await runStalls(argv.slice(1)))
if (argv[0] === 'rehearsal') process.exit(await runRehearsal(argv.slice(1)))
if (argv[0] === undefined || argv[0].startsWith('-')) process.exit(await runPeers(argv))
if (argv[0] === 'peers') process.exit(await runPeers(argv.slice(1)))
const json = argv.includes('--json')
const roundsAt = argv.indexOf('--rounds')
const rounds = roundsAt === -1 ? 5 : Number(argv[roundsAt + 1])
const words = argv.filter((word, i) => !word.startsWith('--') && (roundsAt === -1 || i !== roundsAt + 1))
const named = words.flatMap((word) => (word === 'own' ? Object.keys(ownBenches) : [word]))
const unknown = named.filter((name) => benches[name] === undefined)
if (unknown.length > 0 || !Number.isSafeInteger(rounds) || rounds < 1) {
  process.stderr.write(usage)
  process.exit(2)
}

const figures: Spread[] = []
for (const name of named) {
  if (!json) process.stderr.write(`${name}, ${rounds} runs…\n`)
  figures.push(...(await benches[name]!(rounds)))
}
const machine = `${cpus().length} processors, Node ${process.versions.node}`
process.stdout.write(
  json ? `${JSON.stringify({ machine, figures }, null, 2)}\n` : `${machine}\n${drawSpreads(figures)}\n`,
)
process.exit(0)
