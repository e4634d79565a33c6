export { buildPillar } from './build-pillar.ts';
export { mergeValues, traceMerge } from './deep-merge.ts';
export { PILLARENV_POLICIES, type PillarenvPolicy } from './entitlement.ts';
export { type LayeredKey, layeredKeys, strategyOf } from './layers.ts';
export {
  checkSent,
  fillFacts,
  invalidMarker,
  invalidOutline,
  readRecipe,
  requireOutlinePlace,
} from './outlines/check.ts';
export { grainPathsIn, grainPathsOf, grainsOf, pickGrains } from './outlines/grains.ts';
export { holdsSecrets, isHidden, isOutlined, neededKeys } from './outlines/needed.ts';
export {
  createResolver,
  type Facts,
  type Fault,
  factsOf,
  faultError,
  isRunaway,
  type Resolution,
  type Resolver,
} from './outlines/resolve.ts';
export { GENERATED_TEXT, isStandIn } from './outlines/stand-ins.ts';
export { describeStop, stopApplies, stopsIn } from './outlines/stops.ts';
export { type EstateView, type Plan, planMerge, requireMaster } from './plan.ts';
export { hasDefinitions, withPolicies } from './policies.ts';
export { type Candidate, factOf, fitRuled, ruleHolds } from './rules/holds.ts';
export { createMatcher } from './rules/matcher.ts';
export { AUTO_ENV, BASE_ENV, resolveScopes } from './scopes.ts';
export { targetOfEnv } from './target.ts';
export { type CollectionTree, createCollectionTree, withAncestors } from './tree.ts';
export { type Merged, type MergedKey, mergeScopes } from './winners.ts';
