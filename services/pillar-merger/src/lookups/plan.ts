// A lookup is a merge of a few names, so it gets a merge's checks of the token, the scopes and the inventory.
import {
  ColonnadeError,
  isLookupSecret,
  joinOutline,
  LOOKUP_PILLAR_PREFIX,
  MERGE_OPTIONS_PILLAR,
  readOutline,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  type EstateLookup,
  getDeliveryWay,
  type MergePlan,
  mergeScopes,
  type PillarenvPolicy,
  planMerge,
  toLayeredPillarKeys,
} from '@colonnade/merge';
import {
  listLookupSecrets,
  listMentionedLookupNames,
  listOrdinaryPillars,
  memoize,
  pickRecords,
  withReferencedNames,
} from './scope-index.ts';

type PlanRequest = Parameters<typeof planMerge>[1];
export type LookupPlan = MergePlan & { unknownSecret?: string | undefined };

/** A secret in another minion's scope gets the same error as one that doesn't exist. */
export class UnknownSecretError extends ColonnadeError {
  constructor(name: string) {
    super(
      'value_invalid',
      `none of the minion's scopes has the hidden pillar ${LOOKUP_PILLAR_PREFIX}${name}. Create it, or correct the name in the pillar tree`,
    );
  }
}

/** Like `planMerge`, but leaves out the lookup secrets that cannot affect the minion's pillar. */
export function planPillar(view: EstateLookup, request: PlanRequest, policy: PillarenvPolicy): MergePlan {
  const plan = planScopes(view, request, policy);
  if (plan.kind !== 'merged') return plan;
  const scopes = plan.scopes.map(view.scope);
  if (scopes.every((scope) => listLookupSecrets(scope).length === 0))
    return { ...plan, merged: mergeScopes(plan.scopes, view.scope) };
  const names = withReferencedNames(scopes, scopes.flatMap(listMentionedLookupNames));
  const listPillars = (pillarenv: string) => {
    const scope = view.scope(pillarenv);
    return [...listOrdinaryPillars(scope), ...pickRecords(listLookupSecrets(scope), names)];
  };
  return { ...plan, merged: mergeScopes(plan.scopes, listPillars) };
}

/** Plans a pillar that has only the given secrets, as if they were visible, and what they refer to. */
export function planLookup(
  view: EstateLookup,
  request: PlanRequest,
  policy: PillarenvPolicy,
  secrets: readonly string[],
): LookupPlan {
  const plan = planScopes(view, request, policy);
  if (plan.kind !== 'merged') return plan;
  const wanted = secrets.map((name) => LOOKUP_PILLAR_PREFIX + name);
  const names = withReferencedNames(plan.scopes.map(view.scope), [MERGE_OPTIONS_PILLAR, ...wanted]);
  const listPillars = (pillarenv: string) => pickRecords(view.scope(pillarenv), names);
  const hiddenNames = toLayeredPillarKeys(mergeScopes(plan.scopes, listPillars))
    .filter((key) => getDeliveryWay(key) === 'lookup')
    .map(({ name }) => name);
  const merged = mergeScopes(plan.scopes, (pillarenv) =>
    listPillars(pillarenv).map((record) => (wanted.includes(record.name) ? toVisible(record) : record)),
  );
  const unknownSecret = secrets.find((name) => !hiddenNames.includes(LOOKUP_PILLAR_PREFIX + name));
  return { ...plan, merged, unknownSecret };
}

function planScopes(view: EstateLookup, request: PlanRequest, policy: PillarenvPolicy): MergePlan {
  return planMerge({ ...view, scope: () => [] }, request, policy);
}

const toVisible = memoize((record: PillarRecord): PillarRecord => {
  const outline = isLookupSecret(record) && readOutline(record.value);
  return outline ? { ...record, value: joinOutline(record.value, { ...outline, hidden: false }) } : record;
});
