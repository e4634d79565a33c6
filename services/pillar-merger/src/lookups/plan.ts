// A lookup is a merge of a few names, so it gets a merge's checks of the token, the scopes and the inventory.
import {
  ColonnadeError,
  isLookupSecret,
  joinOutline,
  LOOKUP_PILLAR_PREFIX,
  type Lookup,
  readOutline,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  type EstateLookup,
  type MergePlan,
  memoize,
  mergePillarScopes,
  type PillarenvPolicy,
  planMerge,
  resolveLookup,
} from '@colonnade/merge';

type PlanRequest = Parameters<typeof planMerge>[1];
/** `failure` is not thrown, because a request's grains may explain it. */
export type LookupPlan = MergePlan & { failure?: UnknownSecretError; winner?: PillarRecord | undefined };

/** A secret in another minion's scope gets the same error as one that doesn't exist. */
export class UnknownSecretError extends ColonnadeError {
  constructor(message: string) {
    super('value_invalid', message);
  }
}

/** Like `planMerge`, but leaves out the lookup secrets that cannot affect the minion's pillar. */
export function planPillar(view: EstateLookup, request: PlanRequest, policy: PillarenvPolicy): MergePlan {
  const plan = planScopes(view, request, policy);
  if (plan.kind !== 'merged') return plan;
  return { ...plan, merged: mergePillarScopes(plan.scopes, view.scope) };
}

/** Plans a pillar that has only the given secrets, as if they were visible, and what they refer to. */
export function planLookup(
  view: EstateLookup,
  request: PlanRequest & { saltenv?: string | undefined },
  policy: PillarenvPolicy,
  secrets: readonly string[],
): LookupPlan {
  const plan = planScopes(view, request, policy);
  if (plan.kind !== 'merged') return plan;
  try {
    const planned = secrets.map((name) =>
      planSecret(view, request.master, plan.scopes, { name, env: request.saltenv }),
    );
    // A secret must stay visible even if another one refers to it.
    const merged = new Map([
      ...planned.flatMap(({ merged }) => [...merged]),
      ...planned.map(({ pillarName, key }) => [pillarName, key] as const),
    ]);
    return { ...plan, merged, winner: planned[0]?.winner };
  } catch (failure) {
    if (failure instanceof UnknownSecretError) return { ...plan, failure };
    throw failure;
  }
}

/**
 * Plans a pillar that has only this secret, as if it were visible, and what it refers to.
 * @throws UnknownSecretError
 */
export function planSecret(view: EstateLookup, master: string, scopes: readonly string[], lookup: Lookup) {
  const masterEnvs = view.master(master)?.envs ?? [];
  const result = resolveLookup(lookup, scopes.map(view.scope), masterEnvs, view.isUnmigrated?.());
  if (result.kind === 'unknown_secret') throw new UnknownSecretError(describeMissingSecret(lookup));
  if (result.kind === 'unknown_env')
    throw new UnknownSecretError(describeUnknownEnv(result.name, lookup, master));
  const { winner } = result;
  const pillarName = LOOKUP_PILLAR_PREFIX + lookup.name;
  const overrode = result.merged.get(pillarName)?.overrode ?? [];
  const key = { winner: toVisible(winner), overrode: overrode.map(toVisible) };
  return { winner, pillarName, key, merged: new Map(result.merged).set(pillarName, key) };
}

function describeMissingSecret({ name, env }: Lookup): string {
  const place = env === undefined ? '' : ` in the environment ${env}`;
  return `none of the minion's scopes has a value for the secret ${name}${place}. Create it with "colonnade secret create", or correct the name in the pillar tree`;
}

function describeUnknownEnv(name: string, { env }: Lookup, master: string): string {
  const problem = `the secret ${name} depends on the environment`;
  if (env === undefined)
    return `${problem}, but the request names none. Update this master's Colonnade module, or move the lookup from PillarStack to an SLS file`;
  return `${problem}, and ${env} is not one of this master's. If it should get the shared value or one of its own, add it with "colonnade master set ${master} --env ${env}", and repeat --env for each of the master's other environments`;
}

function planScopes(view: EstateLookup, request: PlanRequest, policy: PillarenvPolicy): MergePlan {
  return planMerge({ ...view, scope: () => [] }, request, policy);
}

const toVisible = memoize((record: PillarRecord): PillarRecord => {
  const outline = isLookupSecret(record) && readOutline(record.value);
  return outline ? { ...record, value: joinOutline(record.value, { ...outline, hidden: false }) } : record;
});
