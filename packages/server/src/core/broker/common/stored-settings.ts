/**
 * The settings that decide who gets in are rows of the ACL table. Like rules, they therefore take effect at one log
 * index, reach snapshots and backups, and survive a merge, where the stricter value wins. Each row names a user and an
 * inbox that no access can match, so a server of feature level 7 keeps it without harm.
 */
import type { AccessKey, SessionRule, Verdict } from '@jwp/protocol'

/** `volatile` is no option: a server sets it to `allow` if a network can reach it and it has no `--data`. */
export const storedSettings = ['anonymous', 'registration', 'access', 'volatile'] as const
export type StoredSetting = (typeof storedSettings)[number]
export type SettingVerdict = SessionRule['verdict']

const nobody = 'user:anonymous'
const filterOf = (setting: StoredSetting): string => `$session/$${setting}`
const byFilter = new Map(storedSettings.map((setting) => [filterOf(setting), setting]))

export function keyOfSetting(setting: StoredSetting): AccessKey {
  return { who: nobody, may: 'subscribe', filter: filterOf(setting) }
}

/** The setting that a row stores, or undefined if the row is a rule. */
export function settingAt({ who, may, filter }: AccessKey): StoredSetting | undefined {
  return who === nobody && may === 'subscribe' ? byFilter.get(filter) : undefined
}

/** The setting as an operator gives it. */
export function settingText(setting: StoredSetting, verdict: Verdict): string {
  if (verdict === 'default') return `reset --${setting}`
  if (setting === 'volatile') return 'serve a network without --data'
  if (setting === 'anonymous') return `--anonymous ${verdict}`
  return `--${setting} ${verdict === 'allow' ? 'open' : 'closed'}`
}
