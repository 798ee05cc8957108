import type { YamlValue } from '../../shared/config/yaml-file.js'
import type { Change, RuleSet } from './changes.js'
import type { RuleFormat } from './rule-file.js'

/** A cluster's ACL rules or retention policies, as `export` and `apply` use them. */
export interface RuleStore<Item> {
  readonly format: RuleFormat<Item>
  describe(item: Item): string
  /** Phases of changes, in an order that is safe to interrupt anywhere. */
  plan(current: RuleSet<Item>, desired: RuleSet<Item>): Change<Item>[][]
  /** Checks a valid file against the cluster. @throws CliFailure that names the line */
  checkFile?(root: YamlValue, path: string): Promise<void>
  list(): Promise<Item[]>
  /** Resolves with the log index once the change is committed. */
  commit(change: Change<Item>): Promise<{ index: number }>
}
