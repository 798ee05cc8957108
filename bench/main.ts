/**
 * `npm run bench [--rows w1,w2 …]`: JWP beside its peers (bench/peers/README.md). JWP alone, each figure with its
 * spread: `npm run bench -- own`, or the names of some, `[--rounds N] [--json]`; `--help` lists them. And in the
 * simulator: `npm run bench -- growth`, what a network costs as it grows; `npm run bench -- announcements`, what servers
 * tell each other of their clients. Figures, never verdicts: nothing here passes or fails.
 */
import { cpus } from 'node:os'
import { runAnnouncements } from './announcements.js'
import { measureFailover } from './clock-failover.js'
import { runGrowth } from './growth.js'
import { measureHealing } from './healing.js'
import { runHistory } from './history/index.js'
import { runScaling } from './history/scaling.js'
import { peersUsage, runPeers } from './peers/index.js'
import { measureLivePage } from './live-page.js'
import { measureOperatorQueries } from './operator-queries.js'
import { measurePlayground } from './playground.js'
import { runQuotas } from './quotas.js'
import { measureReconnect } from './reconnect.js'
import { measureSilentCut } from './silent-cut.js'
import { runSoak, soakUsage } from './soak/index.js'
import { drawSpreads, type Spread } from './spread.js'

const benches: Readonly<Record<string, (rounds: number) => Promise<Spread[]>>> = {
  healing: measureHealing,
  reconnect: measureReconnect,
  'silent-cut': measureSilentCut,
  clock: measureFailover,
  'live-page': measureLivePage,
  'operator-queries': measureOperatorQueries,
  playground: measurePlayground,
}

const usage = `${peersUsage}
npm run bench -- own [--rounds N] [--json]         figures of JWP alone, with their spread (--rounds: 5)
npm run bench -- ${Object.keys(benches).join('|')} …
npm run bench -- growth|announcements [options]    networks in the simulator
npm run bench -- history [GB…]                      history on disk (default: 0.5 and 5 GB)
npm run bench -- scaling [WORD]                     CPU per request, by the number of topics and ACL rules
npm run bench -- quotas [NAME…]                     the heap that one user can fill
${soakUsage}`

const argv = process.argv.slice(2)
if (argv[0] === '--help' || argv[0] === '-h' || argv[0] === 'help') {
  process.stdout.write(usage)
  process.exit(0)
}
// Not a figure with a spread, but a table, of invented time.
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
if (argv[0] === 'scaling') {
  await runScaling(argv.slice(1))
  process.exit(0)
}
if (argv[0] === 'quotas') {
  await runQuotas(argv.slice(1))
  process.exit(0)
}
if (argv[0] === 'soak') process.exit(await runSoak(argv.slice(1)))
if (argv[0] === undefined || argv[0].startsWith('-')) process.exit(await runPeers(argv))
if (argv[0] === 'peers') process.exit(await runPeers(argv.slice(1)))
const json = argv.includes('--json')
const roundsAt = argv.indexOf('--rounds')
const rounds = roundsAt === -1 ? 5 : Number(argv[roundsAt + 1])
const words = argv.filter((word, i) => !word.startsWith('--') && (roundsAt === -1 || i !== roundsAt + 1))
const named = words.flatMap((word) => (word === 'own' ? Object.keys(benches) : [word]))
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
