import {
  AUDIT_DIGEST,
  AUDIT_REASON,
  ColonnadeError,
  type ErrorCode,
  type ErrorOptions,
  type Plan,
} from '@colonnade/contracts';
import type { RepositoryRecord } from '@colonnade/estate-store';
import { sealPlanned } from '../bulk/seal-batch.ts';
import { createStaging, forEachBatch } from '../bulk/staging.ts';
import { newValueOf, withFinalValue } from '../effects/mutated.ts';
import type { Change, FileSecrets } from '../estate/pipeline-types.ts';
import { readChanges } from '../estate/read-snapshot.ts';
import { annotate, currentReason } from '../estate/reasons.ts';
import { moveSecrets } from '../secrets/outlines/move.ts';
import { gatherLocal } from './assemble.ts';
import { summarizeSecrets, withSecrets } from './file-secrets.ts';
import { type FileStep, type FilesPlan, type PlanAsk, type PlanParts, planFiles } from './plan.ts';

type ApplyAsk = Omit<PlanAsk, 'repository'> & {
  repository: RepositoryRecord;
  commit: string;
  confirm: string | undefined;
  /** Called after the commit, with the time at which the write began. It must not throw. */
  onApplied(applied: { repository: string; commit: string; by: string; atMs: number }): Promise<void>;
};

const TRIES = 3;

/** The store returns these codes when another write lands between the plan and the commit. */
const RACED: readonly ErrorCode[] = ['precondition_failed', 'not_found', 'conflict'];

const REFUSALS: Readonly<Record<Plan['problems'][number]['code'], ErrorCode>> = {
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
export async function applyFiles(parts: PlanParts, ask: ApplyAsk): Promise<Plan> {
  const { store } = parts.estate;
  const reason = currentReason() ?? `Apply ${ask.commit}`;
  for (let tried = 1; ; tried += 1) {
    const plan = await planFiles(parts, ask);
    annotate({ [AUDIT_DIGEST]: plan.report.digest });
    checkPlan(plan.report, ask.confirm);
    if (plan.steps.length === 0 && ask.commit === ask.repository.appliedCommit) return plan.report;
    const origins = plan.steps.flatMap((step) => step.origins ?? []);
    const secrets = summarizeSecrets(plan.report, origins);
    const told = withSecrets(reason, origins);
    if (told !== reason) annotate({ [AUDIT_REASON]: told });
    try {
      const applied = {
        repository: ask.repository.id,
        commit: ask.commit,
        by: ask.principal.sub,
        atMs: Date.now(),
      };
      const clock = await write(parts, plan, ask, secrets);
      await ask.onApplied(applied);
      return { ...plan.report, clock };
    } catch (thrown) {
      if (!(thrown instanceof ColonnadeError) || !RACED.includes(thrown.code)) throw thrown;
      const isRace = (await readChanges(store)).clock.tick !== plan.estate.clock.tick;
      if (!isRace || thrown.field === 'propose') throw thrown;
      // The caller's permissions and the files' ancestry were checked against the repository's earlier state.
      if ((await store.getRepository(ask.repository.id))?.tick !== ask.repository.tick)
        throw refuse(
          'precondition_failed',
          'the repository has changed in the meantime, possibly because of another apply',
        );
      if (tried === TRIES && thrown.code === 'conflict') throw thrown;
      if (tried === TRIES)
        throw refuse('precondition_failed', `the estate kept changing (${thrown.message})`, {
          reason: 'raced',
        });
    }
  }
}

function checkPlan({ problems: [first], digest }: Plan, confirm: string | undefined): void {
  if (first !== undefined) throw refuse(REFUSALS[first.code], first.detail);
  if (confirm !== undefined && confirm !== digest)
    throw refuse('precondition_failed', 'the files or the estate have changed since the confirmed plan');
}

function refuse(code: ErrorCode, why: string, options?: ErrorOptions): ColonnadeError {
  return new ColonnadeError(code, `${why}; nothing was applied`, options);
}

/** @returns the clock after the write */
async function write(
  parts: PlanParts,
  { estate, steps, report, previewed }: FilesPlan,
  ask: ApplyAsk,
  fileSecrets: FileSecrets | undefined,
): Promise<number> {
  if (previewed === undefined) throw new ColonnadeError('internal', 'a plan without problems has no outcome');
  const { repository, commit, signal } = ask;
  const comparedTick = estate.clock.tick;
  const waits = steps.some(({ assembly }) => assembly?.move?.waits);
  if (waits && ask.actor.way === 'emergency')
    throw refuse('forbidden', 'even in an emergency, moving a secret needs the permission secret:reveal');
  const change: Change = waits
    ? { ...previewed.change, actor: { ...ask.actor, way: 'propose' } }
    : previewed.change;
  const staging = createStaging(parts, ask.principal);
  try {
    const applied = {
      kind: 'repository.applied',
      id: repository.id,
      expect: repository.tick,
      commit,
      comparedTick,
    } as const;
    // A plan's effects depend on the scopes that minions share.
    const unchanged = { kind: 'scope.requireSharedUnchanged', since: estate.clock.tick } as const;
    await staging.addQuiet(steps.length === 0 ? [applied] : [applied, unchanged]);
    await forEachBatch(steps, parts.maxMib, async (some) => {
      for (const step of some as FileStep[]) await assemble(parts, ask, step, waits);
      await staging.add(some);
      signal.throwIfAborted();
    });
    const planned = `${report.digest} ${repository.tick}`;
    const files = { repository, commit, planned, fileSecrets, renames: previewed.renames };
    return (await staging.submit(change, previewed.outcome, files)) ?? comparedTick;
  } catch (thrown) {
    await staging.drop();
    throw thrown;
  }
}

/**
 * Collects a pillar's secrets from their origins.
 * @param waits whether the apply becomes a proposal, which leaves all moves to whoever applies it
 */
async function assemble(
  { estate: { store }, kms, newCall }: PlanParts,
  { principal, actor }: ApplyAsk,
  step: FileStep,
  waits: boolean,
): Promise<void> {
  const { planned, assembly } = step;
  if (assembly === undefined || planned.change === undefined) return;
  await gatherLocal(kms, planned, assembly, newCall());
  const { change } = planned;
  const move = assembly.move?.step;
  if (move === undefined) return;
  if (waits) return void Object.assign(change, { deferred: move });
  if (move.sources.length === 0) return;
  // The moved fields are added to the sealed value, so staging must not seal it again.
  await sealPlanned(kms, principal, [step], newCall);
  planned.fields = undefined;
  const caller = { principal: actor.request?.principal ?? principal, call: newCall() };
  const value = await moveSecrets({ store, kms }, caller, move, newValueOf(change));
  Object.assign(change, withFinalValue(change, value));
}
