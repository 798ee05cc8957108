/** Opens the folder of `--data` for a starting server. */
import { defaultHost } from '@jwp/protocol/options'
import { dataOptions } from '@jwp/server/options'
import { DataStores } from './data-stores.js'
import { ServerLog } from '../logging/server-log.js'
import type { ServerProcessOptions } from '../options/server-process-options.js'

/**
 * Progress goes to a log of its own: the server's does not exist yet, since its name may depend on the port it gets.
 * @returns undefined without `--data`
 * @throws CannotStart
 */
export async function openData(options: ServerProcessOptions): Promise<DataStores | undefined> {
  const { data, advertisedHost = defaultHost, listenPort, advertisedPort = listenPort } = options
  if (data === undefined) return undefined
  const name = options.name ?? (advertisedPort === 0 ? undefined : `${advertisedHost}:${advertisedPort}`)
  let log: ServerLog | undefined
  const onProgress = (progress: string): void => {
    log ??= new ServerLog(name ?? advertisedHost, options.log)
    log.info(progress)
  }
  try {
    return await DataStores.open({
      path: data.path,
      sync: data.sync ?? dataOptions.sync.default,
      name,
      onProgress,
    })
  } finally {
    await log?.close()
  }
}
