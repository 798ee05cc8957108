/** Reads and changes a cluster's ACL rules through the operator API. */
import type { OperatorClient } from '../../shared/access/operator-answer.js'
import { failureAt } from '../../shared/config/yaml-file.js'
import { aclFormat } from './acl-file.js'
import { planAcl } from './acl-plan.js'
import { hasPlaceholders, ruleText, type AclRule } from './acl-rule.js'
import { itemOf } from './changes.js'
import { ListedUsers } from './listed-users.js'
import { valuesIn } from './rule-file.js'
import type { RuleStore } from './rule-store.js'

export async function aclStore(server: OperatorClient, by: string): Promise<RuleStore<AclRule>> {
  const users = new ListedUsers(server)
  // A server that does not report its settings leaves group names open, whatever its `--access`.
  const { settings } = await server.ask<{ settings?: { access: string } }>('/access')
  return {
    format: aclFormat,
    describe: ruleText,
    plan: (current, desired) => planAcl(current, desired, settings?.access !== 'closed'),
    async checkFile(root, path) {
      for (const { text, line } of valuesIn(root, aclFormat, 'who')) {
        const whyNot = await users.whyNot(text)
        if (whyNot !== undefined) throw failureAt(path, line, `who: ${whyNot}`)
      }
    },
    list: () => listRules(server),
    async commit(change) {
      const rule = itemOf(change)
      const verdict = change.after?.verdict ?? 'default'
      await users.warnIfUnknown({ ...rule, verdict })
      return server.ask('/access', { ...rule, verdict, literal: !hasPlaceholders(rule), exact: true, by })
    },
  }
}

export async function listRules(server: OperatorClient): Promise<AclRule[]> {
  const { rules } = await server.ask<{ rules: AclRule[] }>('/access')
  return rules
}
