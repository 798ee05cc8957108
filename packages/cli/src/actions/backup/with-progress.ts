import { grouped } from '../../shared/terminal/readable-numbers.js'

/** Shows a line of progress on a terminal until the work ends. Quick work shows none. */
export async function withProgress<Result>(
  verb: string,
  bytes: () => number,
  work: Promise<Result>,
): Promise<Result> {
  const { stderr } = process
  if (!stderr.isTTY) return work
  const clearLine = '\r\u001B[K'
  let seconds = 0
  const timer = setInterval(() => {
    stderr.write(`${clearLine}${verb}: ${grouped(Math.round(bytes() / 1_048_576))} MiB, ${++seconds} s`)
  }, 1_000)
  try {
    return await work
  } finally {
    clearInterval(timer)
    if (seconds > 0) stderr.write(clearLine)
  }
}
