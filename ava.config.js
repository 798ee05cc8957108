// What takes longest begins first: else one process of two is idle while the last of them goes on alone. The others as they come.
const longest = [
  'simulation/smoke',
  'simulation/mutations',
  'simulation/quiet-moves',
  'simulation/rushes',
  'transcripts/',
  'simulation/',
  'scenarios/',
]
const rankOf = (file) => {
  const rank = longest.findIndex((part) => file.includes(part))
  return rank === -1 ? longest.length : rank
}

export default {
  files: ['test/dist/**/*.test.js', 'packages/*/test/dist/**/*.test.js'],
  sortTestFiles: (a, b) => rankOf(a) - rankOf(b) || (a < b ? -1 : 1),
  // Tests start real processes and sockets: few files at once, each in a process of its own.
  workerThreads: false,
  concurrency: 2,
  // A last resort against what hangs: whatever waits gives up before, says for what, and has more patience on a busy machine.
  timeout: '900s',
}
