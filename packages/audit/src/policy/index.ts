export { compilePolicy, compileRuleFinder, type PolicyEvaluator } from './evaluate.ts';
export { lintPolicy } from './lint.ts';
export { type LoadedPolicy, loadPolicy } from './load.ts';
export {
  DEFAULT_POLICY,
  openReloadingPolicy,
  type ReloadingPolicy,
  type ReloadingPolicyOptions,
} from './source.ts';
export {
  type AuditAttributes,
  type AuditDecision,
  type AuditLevel,
  type AuditPolicy,
  isLevelAtLeast,
  type PolicyRule,
} from './types.ts';
