export { buildPillar } from './build-pillar.ts';
export { mergeValues, traceMerge } from './deep-merge.ts';
export {
  type DeliveryWay,
  getDeliveryWay,
  isHiddenKey,
  listReferencedNames,
  listRequestableRecords,
  listSecretSourceNames,
  withReferencedRecords,
} from './delivery.ts';
export { createScopeFilter, PILLARENV_POLICIES, type PillarenvPolicy } from './entitlement.ts';
export { type LayeredPillarKey, resolveMergeStrategy, toLayeredPillarKeys } from './layers.ts';
export { type LookupResolution, resolveLookup } from './lookups.ts';
export { type MergedKey, type MergedRecords, mergeScopes } from './merge-scopes.ts';
export {
  assertMigrationKeepsValues,
  describeAmbiguousLookupNames,
  describeMigrationChanges,
} from './migration-changes.ts';
export { findNeededLookups, MAX_UNKNOWN_LOOKUPS_LISTED, mergeWithUsedLookups } from './needed-lookups.ts';
export {
  assertOutlineAllowed,
  assertValidOutline,
  createMarkerError,
  createOutlineError,
  fillCertificateRecipeNames,
  parseGenerateRecipe,
} from './outlines/check.ts';
export { getInventoryGrains, listGrainPaths, listPillarGrainPaths, pickGrains } from './outlines/grains.ts';
export {
  dropUnreferencedHiddenKeys,
  hasOutlineLayer,
  needsDecryption,
} from './outlines/needed-keys.ts';
export { createOutlineResolver, type OutlineResolution, type OutlineResolver } from './outlines/resolve.ts';
export { buildMinionNameFacts, type MinionNameFacts } from './outlines/resolver-state.ts';
export { GENERATED_PLACEHOLDER, isSecretStandIn } from './outlines/stand-ins.ts';
export { describeStop, isStopActive, isStopLifted, listStopReferences } from './outlines/stops.ts';
export { isCycleOrOverLimit, type MarkerProblem, toResolveError } from './outlines/unresolvable.ts';
export { mergePillarScopes } from './pillar-scopes.ts';
export {
  type EstateLookup,
  type MergePlan,
  planMerge,
  requireAuthorizedMaster,
} from './plan.ts';
export { hasPolicyDefinitions, withPolicies } from './policies.ts';
export { describeRankChanges } from './rank-changes.ts';
export {
  type CandidateMinion,
  getInventoryFact,
  limitRuleMemberships,
  matchesRule,
} from './rules/evaluate.ts';
export { assumeChosenFields, isInventoryField, listRuleFields } from './rules/forgeable.ts';
export { createRuleMatcher } from './rules/matcher.ts';
export {
  assertMembershipsFit,
  countExcessMemberships,
  isAtMembershipLimit,
  MEMBERSHIP_LIMIT_ADVICE,
} from './rules/membership-limit.ts';
export { withStoredProperties } from './rules/properties.ts';
export { getRuleSet, type RuleSet } from './rules/rule-set.ts';
export {
  assertMembershipsDecided,
  canMatchMissingGrain,
  describeUndecidedMembership,
  findUndecidedMemberships,
  type UndecidedMembership,
} from './rules/unknown-grains.ts';
export {
  indexByName,
  isReadableLookupSecret,
  listLookupSecrets,
  listMentionedLookupNames,
  listOrdinaryPillars,
  listReadableReferences,
  memoize,
  memoizeByScopes,
  pickRecords,
  type Scope,
  withReferencedNames,
} from './scope-index.ts';
export { AUTO_ENV, BASE_ENV, listRootScopes, listServiceScopes, resolveScopes } from './scopes.ts';
export { parseEnvTarget } from './target.ts';
export { type CollectionTree, createCollectionTree, withAncestors } from './tree.ts';
export { unlessInvalid } from './unless-invalid.ts';
