/** Shared by JWP's own packages. Unstable: any release may change or remove these names. */
export { shownRuleOf } from './broker/common/stored-rules.js'
