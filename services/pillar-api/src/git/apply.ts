import {
  ColonnadeError,
  type ErrorCode,
  type ErrorOptions,
  PLAN_DIGEST_ANNOTATION,
  type Plan,
  REASON_ANNOTATION,
} from '@colonnade/contracts';
import type { RepositoryRecord } from '@colonnade/estate-store';
import { sealPlannedRecords } from '../bulk/seal-batch.ts';
import { createImportStaging, forEachBatch } from '../bulk/staging.ts';
import { getNewValue, withDeferredStepValue } from '../effects/simulate-mutations.ts';
import { annotateAudit, getCurrentReason } from '../estate/audit-annotations.ts';
import type { ChangeRequest, PlanSecretsSummary } from '../estate/pipeline-types.ts';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';
import { moveSecrets } from '../secrets/outlines/move.ts';
import { combineInPlaceSecretFields } from './assemble.ts';
import { addSecretsToReason, summarizePlanSecrets } from './file-secrets.ts';
import { MAX_KEPT_LISTED } from './kept-pillars.ts';
import {
  type FilesPlan,
  type FilesPlanDeps,
  type FilesPlanOptions,
  type FilesPlanStep,
  planFiles,
} from './plan.ts';

type ApplyOptions = Omit<FilesPlanOptions, 'repository'> & {
  repository: RepositoryRecord;
  commit: string;
  confirm: string | undefined;
  /** Called after the commit, with the time at which the write began. It must not throw. */
  onApplied(applied: { repository: string; commit: string; by: string; atMs: number }): Promise<void>;
};

const MAX_ATTEMPTS = 3;

/** The store returns these codes when another write lands between the plan and the commit. */
const RACE_CODES: readonly ErrorCode[] = ['precondition_failed', 'not_found', 'conflict'];

const ERROR_CODE_BY_PROBLEM: Readonly<Record<Plan['problems'][number]['code'], ErrorCode>> = {
  invalid: 'unprocessable',
  forbidden: 'forbidden',
  stale: 'precondition_failed',
  drift: 'conflict',
  deletions: 'unprocessable',
  generated: 'unprocessable',
  broken: 'unprocessable',
  schema: 'unprocessable',
};

/**
 * Plans the files, then stores the changes and the applied commit in one transaction. Plans again if the estate changes
 * in between.
 * @throws ColonnadeError for the plan's first problem; `precondition_failed` if the plan differs from the confirmed one
 */
export async function applyFiles(deps: FilesPlanDeps, options: ApplyOptions): Promise<Plan> {
  const { store } = deps.estate;
  const reason = getCurrentReason() ?? `Apply ${options.commit}`;
  for (let attempt = 1; ; attempt += 1) {
    const plan = await planFiles(deps, options);
    annotateAudit({ [PLAN_DIGEST_ANNOTATION]: plan.report.digest });
    assertApplicable(plan.report, options.confirm);
    if (isAlreadyApplied(plan, options)) return plan.report;
    const origins = plan.steps.flatMap((step) => step.origins ?? []);
    const secrets = summarizePlanSecrets(plan.report, origins);
    const fullReason = addSecretsToReason(reason, origins);
    if (fullReason !== reason) annotateAudit({ [REASON_ANNOTATION]: fullReason });
    try {
      const applied = {
        repository: options.repository.id,
        commit: options.commit,
        by: options.principal.sub,
        atMs: Date.now(),
      };
      const clock = await writePlan(deps, plan, options, secrets);
      await options.onApplied(applied);
      return { ...plan.report, clock };
    } catch (error) {
      if (!(error instanceof ColonnadeError) || !RACE_CODES.includes(error.code)) throw error;
      const isRace = (await readClockAndChangedKeys(store)).clock.tick !== plan.estate.clock.tick;
      if (!isRace || error.field === 'propose') throw error;
      // The caller's permissions and the files' ancestry were checked against the repository's earlier state.
      if ((await store.getRepository(options.repository.id))?.tick !== options.repository.tick)
        throw createApplyError(
          'precondition_failed',
          'the repository has changed in the meantime, possibly because of another apply',
        );
      if (attempt === MAX_ATTEMPTS && error.code === 'conflict') throw error;
      if (attempt === MAX_ATTEMPTS)
        throw createApplyError('precondition_failed', `the estate kept changing (${error.message})`, {
          reason: 'raced',
        });
    }
  }
}

/** The same commit can come to contain another hidden pillar, if someone has created it again by hand. */
function isAlreadyApplied({ steps, previewed }: FilesPlan, { commit, repository }: ApplyOptions): boolean {
  const { appliedCommit, hiddenPids = [] } = repository;
  return steps.length === 0 && commit === appliedCommit && hiddenPids.join() === previewed?.hiddenPids.join();
}

function assertApplicable({ problems: [first], digest }: Plan, confirm: string | undefined): void {
  if (first !== undefined) throw createApplyError(ERROR_CODE_BY_PROBLEM[first.code], first.detail);
  if (confirm !== undefined && confirm !== digest)
    throw createApplyError(
      'precondition_failed',
      'the files or the estate have changed since the confirmed plan',
    );
}

function createApplyError(code: ErrorCode, reason: string, options?: ErrorOptions): ColonnadeError {
  return new ColonnadeError(code, `${reason}; nothing was applied`, options);
}

/** @returns the clock after the write */
async function writePlan(
  deps: FilesPlanDeps,
  { estate, steps, report, previewed }: FilesPlan,
  options: ApplyOptions,
  fileSecrets: PlanSecretsSummary | undefined,
): Promise<number> {
  if (previewed === undefined) throw new ColonnadeError('internal', 'a plan without problems has no outcome');
  const { repository, commit, signal } = options;
  const comparedTick = estate.clock.tick;
  const needsProposal = steps.some(({ assembly }) => assembly?.move?.waits);
  if (needsProposal && options.actor.way === 'emergency')
    throw createApplyError(
      'forbidden',
      'even in an emergency, moving a secret needs the permission secret:reveal',
    );
  const change: ChangeRequest = needsProposal
    ? { ...previewed.change, actor: { ...options.actor, way: 'propose' } }
    : previewed.change;
  const staging = createImportStaging(deps, options.principal);
  try {
    const applied = {
      kind: 'repository.applied',
      id: repository.id,
      expect: repository.tick,
      commit,
      comparedTick,
      hiddenPids: previewed.hiddenPids,
    } as const;
    // A plan's effects depend on the scopes that minions share.
    const unchanged = { kind: 'scope.requireSharedUnchanged', since: estate.clock.tick } as const;
    await staging.addUnaudited(steps.length === 0 ? [applied] : [applied, unchanged]);
    await forEachBatch(steps, deps.maxMib, async (batch) => {
      for (const step of batch as FilesPlanStep[]) await assembleSecrets(deps, options, step, needsProposal);
      await staging.add(batch);
      signal.throwIfAborted();
    });
    const planned = `${report.digest} ${repository.tick}`;
    const { renames, keptPids } = previewed;
    const kept =
      keptPids.length === 0
        ? undefined
        : { pids: keptPids.slice(0, MAX_KEPT_LISTED), more: report.kept_more ?? 0 };
    const files = { repository, commit, planned, fileSecrets, renames, kept };
    return (await staging.submit(change, previewed.outcome, files)) ?? comparedTick;
  } catch (error) {
    await staging.drop();
    throw error;
  }
}

/**
 * Collects a pillar's secrets from their origins.
 * @param needsProposal whether the apply becomes a proposal, which leaves all moves to whoever applies it
 */
async function assembleSecrets(
  { estate: { store }, kms, newCall }: FilesPlanDeps,
  { principal, actor }: ApplyOptions,
  step: FilesPlanStep,
  needsProposal: boolean,
): Promise<void> {
  const { planned, assembly } = step;
  if (assembly === undefined || planned.change === undefined) return;
  await combineInPlaceSecretFields(kms, planned, assembly, newCall());
  const { change } = planned;
  const move = assembly.move?.step;
  if (move === undefined) return;
  if (needsProposal) return void Object.assign(change, { deferred: move });
  if (move.sources.length === 0) return;
  // The moved fields are added to the sealed value, so staging must not seal it again.
  await sealPlannedRecords(kms, principal, [step], newCall);
  planned.fields = undefined;
  const caller = { principal: actor.request?.principal ?? principal, call: newCall(), isAuthorized: true };
  const value = await moveSecrets({ store, kms }, caller, move, getNewValue(change));
  Object.assign(change, withDeferredStepValue(change, value));
}
