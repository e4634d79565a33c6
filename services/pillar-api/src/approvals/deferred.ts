// A step that needs a grant for crypto-kms runs when its proposal is applied, with the grant of whoever applies it.
// Until then, the proposal holds a placeholder mutation that names the step.
import { type CallContext, ColonnadeError, listTeamGrantsWith } from '@colonnade/contracts';
import {
  type DeferredSecretStep,
  type DeferredUnseal,
  getDeferredSecretStep,
  type Mutation,
  type PillarRecord,
} from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import { withNewCollections } from '../auth/new-collections.ts';
import { requirePermission, requirePermissionOn } from '../auth/rights.ts';
import { getExistingPid, getNewValue, withDeferredStepValue } from '../effects/simulate-mutations.ts';
import type { Estate } from '../estate/estate.ts';
import { type ChangeEvaluation, type ChangeRequest, filterChangesByKind } from '../estate/pipeline-types.ts';
import { canMoveSecrets } from '../git/move-rights.ts';
import type { KmsClient } from '../kms/kms.ts';
import type { SecretPlacementDeps } from '../pipeline/checks/secret-placement.ts';
import { moveSecrets, readMoveSources } from '../secrets/outlines/move.ts';
import { unsealValue } from '../secrets/unseal.ts';

/** `isAuthorized` is the result of `canFinishMoves`. */
type Caller = { principal: Principal; call: CallContext; isAuthorized?: boolean };
type Deps = { store: Estate['store']; kms: KmsClient };

/**
 * Whether a change moves secrets, and the caller may finish that. A team's secret-reader may if they could make each
 * move in a direct write.
 */
export async function canFinishMoves(
  deps: SecretPlacementDeps & { store: Estate['store'] },
  principal: Principal,
  { records = [] }: Partial<Pick<ChangeEvaluation, 'records'>> = {},
): Promise<boolean> {
  const moves = filterChangesByKind(records, 'pillar').flatMap((change) =>
    change.deferred?.step === 'move' ? { change, sources: change.deferred.sources } : [],
  );
  if (moves.length === 0) return false;
  if (principal.access.estateWide.has('secret:reveal')) return true;
  if (listTeamGrantsWith(principal.access, 'secret:reveal').length === 0) return false;
  const created = filterChangesByKind(records, 'collection').flatMap(({ id, before, after }) =>
    before === undefined && after !== undefined ? [[id, after] as const] : [],
  );
  const mover = withNewCollections(
    { ...principal, access: { ...principal.access, scoped: [] } },
    new Map(created),
  );
  for (const { change, sources } of moves) {
    const pillars = await Promise.all(sources.map(({ pid }) => deps.store.getPillar(pid)));
    const existing = pillars.filter((pillar) => pillar !== undefined);
    if (!(await canMoveSecrets(deps, mover, change, existing))) return false;
  }
  return true;
}

/** Returns the mutation that replaces a placeholder. */
async function runStep(
  deps: Deps,
  caller: Caller,
  mutation: Mutation,
  deferred: DeferredSecretStep,
): Promise<Mutation> {
  if (deferred.step === 'move') {
    const isTeamReader = listTeamGrantsWith(caller.principal.access, 'secret:reveal').length > 0;
    const hint = isTeamReader
      ? "this proposal moves more than your team's secrets, so ask someone who has that permission for the whole estate to apply it"
      : 'this proposal moves secrets, so ask someone who has that permission to apply it';
    if (!caller.isAuthorized) requirePermission(caller.principal.access.estateWide, 'secret:reveal', hint);
    return withDeferredStepValue(mutation, await moveSecrets(deps, caller, deferred, getNewValue(mutation)));
  }
  const pillar = await requireRevealablePillar(deps.store, caller.principal, mutation, deferred);
  const { pid, tick: expectTick } = pillar;
  return {
    kind: 'pillar.update',
    pid,
    expectTick,
    ...(await unsealValue(deps.kms, caller, pillar, deferred)),
  };
}

/**
 * Runs a change's deferred steps. The pipeline has not seen their results, so the preview is dropped and all checks run
 * again.
 * @throws ColonnadeError `forbidden` | `precondition_failed` | whatever a step throws
 */
export async function runDeferredSteps(
  { estate, kms }: { estate: Estate; kms: KmsClient },
  change: ChangeRequest,
  caller: Caller,
): Promise<ChangeRequest> {
  if (!change.mutations.some(getDeferredSecretStep)) return change;
  const mutations: Mutation[] = [];
  for (const mutation of change.mutations) {
    const deferred = getDeferredSecretStep(mutation);
    mutations.push(
      deferred === undefined
        ? mutation
        : await runStep({ store: estate.store, kms }, caller, mutation, deferred),
    );
  }
  return { ...change, mutations, previewed: undefined };
}

/** Whether the caller could run all deferred steps now. */
export async function canRunDeferredSteps(
  store: Estate['store'],
  { principal, isAuthorized }: Omit<Caller, 'call'>,
  mutations: readonly Mutation[],
): Promise<boolean> {
  try {
    for (const mutation of mutations) {
      const deferred = getDeferredSecretStep(mutation);
      if (deferred?.step === 'move') await readMoveSources(store, principal, deferred, isAuthorized);
      else if (deferred !== undefined) await requireRevealablePillar(store, principal, mutation, deferred);
    }
    return true;
  } catch (error) {
    if (error instanceof ColonnadeError && !error.retryable) return false;
    throw error;
  }
}

async function requireRevealablePillar(
  store: Estate['store'],
  principal: Principal,
  mutation: Mutation,
  { tick }: DeferredUnseal,
): Promise<PillarRecord> {
  const pillar = await store.getPillar(getExistingPid(mutation) ?? '');
  if (pillar?.tick !== tick) {
    const message =
      'the secret has changed since the proposal was made; close the proposal and propose again';
    throw new ColonnadeError('precondition_failed', message, { reason: 'outdated' });
  }
  const hint = 'applying this proposal decrypts a secret, so ask its author or an approver who may reveal it';
  await requirePermissionOn(principal, 'secret:reveal', pillar, hint);
  return pillar;
}
