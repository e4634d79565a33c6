import { ColonnadeError, LIMITS, type Rights, startCall } from '@colonnade/contracts';
import {
  type Clock,
  type Mutation,
  type ProtectionRecord,
  parseProposedWrite,
} from '@colonnade/estate-store';
import type { ReferenceCache } from '../effects/reference-cache.ts';
import { getExistingPid, getNewValue } from '../effects/simulate-mutations.ts';
import type { Estate } from '../estate/estate.ts';
import type { ChangeEvaluation, ChangeRequest, ProposalContent } from '../estate/pipeline-types.ts';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';
import { findScopesUsingAuthority } from '../generated-values/rotate-authority.ts';
import { computePlanDigest } from '../git/report.ts';
import type { KmsClient } from '../kms/kms.ts';
import { omitUnacknowledgedAdditions } from './emergencies.ts';
import { guessEntryPoint } from './migrations.ts';
import { type CompatiblyChangedPillar, compareWithCurrent, withAutoRegisteredMinions } from './outdated.ts';
import { getPersonName, isApprover, isSamePerson, type Person, type PersonWithGroups } from './people.ts';
import { findGitOnlyRefusal, listAuthors, type Proposal } from './proposal.ts';
import { type ProtectedMinionEffects, previewProtectedMinionEffects } from './protected-effects.ts';
import { toStoredValue } from './replay.ts';

/** A protection that holds a proposal, and the people whose approvals count toward it. */
export type ApprovalRequirement = { protection: ProtectionRecord; approvals: number; approvedBy: string[] };

/** The result of previewing an open proposal at a given clock. */
export type PlannedProposal = {
  clock: Clock;
  content: ProposalContent;
  change: ChangeRequest;
  /** Undefined if the proposal is outdated, and so is `facts`. */
  outcome: ChangeEvaluation | undefined;
  facts?: ProtectedMinionEffects;
  digest: string;
  needs: ApprovalRequirement[];
  /**
   * The reason the proposal cannot be applied. `precondition_failed` means that its records have changed, so it is
   * outdated.
   */
  problem: ColonnadeError | undefined;
};

export type ReplayDeps = {
  estate: Estate;
  kms: Pick<KmsClient, 'changeFields' | 'listAuthorities'>;
  config: { requestBudgetMs: number };
};
type Deps = ReplayDeps & { references: ReferenceCache };

/**
 * @param emergencies those that are not acknowledged yet
 * @param viewer limits what is shown to a team's view. The digest is the same for everyone
 * @throws ColonnadeError `conflict` if the proposal is not open | `unavailable` | errors from crypto-kms
 */
export async function planProposal(
  deps: Deps,
  proposal: Proposal,
  emergencies: readonly Proposal[],
  viewer?: Rights,
): Promise<PlannedProposal> {
  const { store } = deps.estate;
  const { clock } = await readClockAndChangedKeys(store, undefined);
  const text = await store.getProposalContent(proposal.id);
  if (text === undefined || proposal.expiresAtMs <= Date.now()) throw createNotOpenError(proposal);
  const stored = await withAutoRegisteredMinions(
    store,
    await withAuthorityScopes(deps, parseProposedWrite<ProposalContent>(text)),
  );
  const freshness = await compareWithCurrent(store, proposal, stored);
  const buildOutdatedPlan = async (reason: string): Promise<PlannedProposal> => {
    // The write that made this proposal outdated may have been its own apply.
    if ((await store.getProposalContent(proposal.id)) === undefined) throw createNotOpenError(proposal);
    const message = `the estate has changed since the proposal was made (${reason}); close it and propose again`;
    const problem = new ColonnadeError('precondition_failed', message, { reason: 'outdated' });
    const change = toChange(proposal, stored);
    return {
      clock,
      content: stored,
      change,
      digest: computePlanDigest([text], undefined, []),
      needs: [],
      outcome: undefined,
      problem,
    };
  };
  if (freshness.outdated !== undefined) return await buildOutdatedPlan(freshness.outdated.why);

  const content = await catchRefusal(replayMutations(deps, stored, freshness.overtaken));
  if (content instanceof ColonnadeError) return await buildOutdatedPlan(content.message);
  const change = toChange(proposal, content);
  const preview = await catchRefusal(
    previewProtectedMinionEffects(deps, { ...change, viewer }, proposal.since ?? clock.tick),
  );
  if (preview instanceof ColonnadeError) {
    // The store's error for staged changes mentions an import, which would be confusing here.
    const isStaged = content.staged !== undefined && preview.code === 'precondition_failed';
    return await buildOutdatedPlan(
      isStaged ? 'one of the records that it touches was modified' : preview.message,
    );
  }
  const { outcome, facts } = preview;
  const { effects, held, faults } = outcome;
  const problem =
    findGitOnlyRefusal(proposal) ??
    faults.find(({ isRefused }) => isRefused)?.error ??
    findSizeRefusal(facts);
  const digest =
    proposal.since === undefined
      ? computePlanDigest([text], effects, held)
      : computePlanDigest([text, facts.hash], undefined, held);
  const needs = held.map((protection) =>
    computeApprovalRequirement(omitUnacknowledgedAdditions(protection, emergencies), proposal, digest),
  );
  return { clock, content, change, outcome, facts, digest, problem, needs };
}

function toChange({ author }: Proposal, content: ProposalContent): ChangeRequest {
  return {
    door: content.door ?? guessEntryPoint(content),
    actor: { name: getPersonName(author), way: 'write', force: content.isForced },
    mutations: content.mutations,
    events: content.events,
    bulk: content.staged && { audited: content.staged },
    proposal: {},
    showsEffects: true,
  };
}

/** Rebuilds the mutations of the pillars that have changed, so that they apply to the current versions. */
export async function replayMutations(
  { kms, config }: ReplayDeps,
  content: ProposalContent,
  overtaken: ReadonlyMap<string, CompatiblyChangedPillar>,
): Promise<ProposalContent> {
  const mutations: Mutation[] = [];
  for (const mutation of content.mutations) {
    const { present, outline } = overtaken.get(getExistingPid(mutation) ?? '') ?? {};
    const versions = present && { proposed: getNewValue(mutation), present };
    const value =
      outline && versions && (await toStoredValue(kms, outline, versions, startCall(config.requestBudgetMs)));
    mutations.push(
      present === undefined ? mutation : ({ ...mutation, ...value, expectTick: present.tick } as Mutation),
    );
  }
  return { ...content, mutations };
}

function findSizeRefusal({ pathCount }: ProtectedMinionEffects): ColonnadeError | undefined {
  if (pathCount <= LIMITS.proposalPaths) return undefined;
  const reason = `the proposal changes more than ${LIMITS.proposalPaths} paths in the pillars of protected minions`;
  return new ColonnadeError(
    'too_large',
    `${reason}, which is too many to review; close it and split the change`,
  );
}

/** Looks up the scopes again, because protected minions may have started using a CA since its rotation was proposed. */
async function withAuthorityScopes(deps: Deps, content: ProposalContent): Promise<ProposalContent> {
  const mutations = content.mutations.map(async (mutation) =>
    mutation.kind === 'authority.rotate'
      ? { ...mutation, scopes: await findScopesUsingAuthority(deps, mutation.id) }
      : mutation,
  );
  return { ...content, mutations: await Promise.all(mutations) };
}

export function createNotOpenError({ state, ended }: Proposal): ColonnadeError {
  if (state === 'overridden')
    return new ColonnadeError(
      'conflict',
      'this is an emergency change and is already written; use "proposal acknowledge" to clear its alert',
    );
  if (state === 'open') return new ColonnadeError('conflict', 'the proposal has just ended or expired');
  const suffix = state === 'closed' ? `; ${explainClosing(ended)}` : '';
  return new ColonnadeError('conflict', `the proposal is ${state}${suffix}`);
}

function explainClosing(ended: Proposal['ended']): string {
  // Only the store closes a proposal without recording who did it.
  if (ended === undefined) return 'one of its pillars was encrypted or purged';
  const { how, by, reason } = ended;
  if (how === 'rejected' || how === 'withdrawn') return `it was ${how} by ${by}`;
  return reason ?? `it was closed by ${by}`;
}

function catchRefusal<T>(work: Promise<T>): Promise<T | ColonnadeError> {
  return work.catch((error: unknown) => {
    if (error instanceof ColonnadeError && !error.retryable && error.code !== 'internal') return error;
    throw error;
  });
}

/**
 * Counts the approvals that a protection needs and has. A proposal from CI needs one extra, because its real author is
 * unknown and may be one of the approvers.
 */
export function computeApprovalRequirement(
  protection: ProtectionRecord,
  proposal: Proposal,
  digest: string,
): ApprovalRequirement {
  const { author, approvals } = proposal;
  const people: Person[] = [];
  for (const { person } of approvals.filter((approval) => approval.digest === digest))
    if (canApprove(protection, [...listAuthors(proposal), ...people], person)) people.push(person);
  return {
    protection,
    approvals: protection.approvals + (author.identity?.kind === 'ci' ? 1 : 0),
    approvedBy: people.map(getPersonName),
  };
}

/** Whether the person is an approver and is not one of `others`. */
export function canApprove(
  protection: ProtectionRecord,
  others: readonly Person[],
  person: PersonWithGroups,
): boolean {
  return isApprover(protection, person) && !others.some((other) => isSamePerson(protection, other, person));
}
