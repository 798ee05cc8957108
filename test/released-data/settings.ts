/** What `jwp config check` makes of a release's files. */
import type { ExecutionContext } from 'ava'
import { RealCluster } from '../support/real-cluster.js'

/** The settings that come from files. */
export async function settingsOf(t: ExecutionContext, ...argv: string[]): Promise<object> {
  const command = new RealCluster(t).start('check', 0, ['config', 'check', ...argv, '--json'], {
    JWP_SECRET: 'a secret of the cluster',
  })
  t.is(await command.ended, 0, command.printed())
  const { settings } = JSON.parse(command.printed()) as {
    settings: { key: string; value: string; source: string }[]
  }
  return Object.fromEntries(
    settings.filter(({ source }) => source === 'file').map(({ key, value }) => [key, value]),
  )
}
