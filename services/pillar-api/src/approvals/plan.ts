import { ColonnadeError, type Compatibility, LIMITS, startCall } from '@colonnade/contracts';
import { type Clock, type Mutation, type ProtectionRecord, readProposed } from '@colonnade/estate-store';
import { newValueOf, pidOf } from '../effects/mutated.ts';
import type { ReferenceCache } from '../effects/reference-cache.ts';
import type { Estate } from '../estate/estate.ts';
import type { Change, Content, Door, Outcome } from '../estate/pipeline-types.ts';
import { readChanges } from '../estate/read-snapshot.ts';
import { findScopesOfAuthority } from '../generated/rotate-authority.ts';
import { digestOf } from '../git/report.ts';
import type { Kms } from '../kms/kms.ts';
import { asReviewed } from './emergencies.ts';
import { type Facts, previewFacts } from './facts.ts';
import { compareWithPresent, type Overtaken, withRegistrations } from './outdated.ts';
import { isApprover, isSamePerson, nameOf, type Person } from './people.ts';
import { authorsOf, type Proposal, refuseForGit } from './proposal.ts';
import { storeReplayed } from './replay.ts';

/** A protection that holds a proposal, and the people whose approvals count toward it. */
export type Need = { protection: ProtectionRecord; approvals: number; approvedBy: string[] };

/** The result of previewing an open proposal at a given clock. */
export type Planned = {
  clock: Clock;
  content: Content;
  change: Change;
  /** Undefined if the proposal is outdated, and so is `facts`. */
  outcome: Outcome | undefined;
  facts?: Facts;
  digest: string;
  needs: Need[];
  /**
   * The reason the proposal cannot be applied. `precondition_failed` means that its records have changed, so it is
   * outdated.
   */
  problem: ColonnadeError | undefined;
};

export type ReplayParts = {
  estate: Estate;
  kms: Pick<Kms, 'changeFields' | 'listAuthorities'>;
  config: { requestBudgetMs: number };
};
type Deps = ReplayParts & { references: ReferenceCache; config: { compatibility?: Compatibility } };

/**
 * @param emergencies those that are not acknowledged yet
 * @throws ColonnadeError `conflict` if the proposal is not open | `unavailable` | errors from crypto-kms
 */
export async function planProposal(
  deps: Deps,
  proposal: Proposal,
  emergencies: readonly Proposal[],
): Promise<Planned> {
  const { store } = deps.estate;
  const { clock } = await readChanges(store, undefined);
  const text = await store.getProposed(proposal.id);
  if (text === undefined || proposal.expiresAtMs <= Date.now()) throw notOpen(proposal);
  const stored = await withRegistrations(
    store,
    await withAuthorityScopes(store, readProposed<Content>(text)),
  );
  const freshness = await compareWithPresent(store, proposal, stored);
  const buildOutdatedPlan = async (reason: string): Promise<Planned> => {
    // The write that made this proposal outdated may have been its own apply.
    if ((await store.getProposed(proposal.id)) === undefined) throw notOpen(proposal);
    const message = `the estate has changed since the proposal was made (${reason}); close it and propose again`;
    const problem = new ColonnadeError('precondition_failed', message, { reason: 'outdated' });
    const change = toChange(proposal, stored);
    return {
      clock,
      content: stored,
      change,
      digest: digestOf([text], undefined, []),
      needs: [],
      outcome: undefined,
      problem,
    };
  };
  if (freshness.outdated !== undefined) return await buildOutdatedPlan(freshness.outdated.why);

  const content = await catchRefusal(withReplayed(deps, stored, freshness.overtaken));
  if (content instanceof ColonnadeError) return await buildOutdatedPlan(content.message);
  const change = toChange(proposal, content);
  const preview = await catchRefusal(previewFacts(deps, change, proposal.since ?? clock.tick));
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
    refuseForGit(proposal) ?? faults.find(({ isRefused }) => isRefused)?.error ?? findSizeRefusal(facts);
  const digest =
    proposal.since === undefined
      ? digestOf([text], effects, held)
      : digestOf([text, facts.hash], undefined, held);
  const needs = held.map((protection) => needOf(asReviewed(protection, emergencies), proposal, digest));
  return { clock, content, change, outcome, facts, digest, problem, needs };
}

function toChange({ author }: Proposal, content: Content): Change {
  return {
    door: content.door ?? guessEntryPoint(content),
    actor: { name: nameOf(author), way: 'write', force: content.isForced },
    mutations: content.mutations,
    events: content.events,
    bulk: content.staged && { audited: content.staged },
    proposal: {},
    showsEffects: true,
  };
}

/** Rebuilds the mutations of the pillars that have changed, so that they apply to the current versions. */
export async function withReplayed(
  { kms, config }: ReplayParts,
  content: Content,
  overtaken: ReadonlyMap<string, Overtaken>,
): Promise<Content> {
  const mutations: Mutation[] = [];
  for (const mutation of content.mutations) {
    const { present, outline } = overtaken.get(pidOf(mutation) ?? '') ?? {};
    const versions = present && { proposed: newValueOf(mutation), present };
    const value =
      outline && versions && (await storeReplayed(kms, outline, versions, startCall(config.requestBudgetMs)));
    mutations.push(
      present === undefined ? mutation : ({ ...mutation, ...value, expectTick: present.tick } as Mutation),
    );
  }
  return { ...content, mutations };
}

function findSizeRefusal({ pathCount }: Facts): ColonnadeError | undefined {
  if (pathCount <= LIMITS.proposalPaths) return undefined;
  const reason = `the proposal changes more than ${LIMITS.proposalPaths} paths in the pillars of protected minions`;
  return new ColonnadeError(
    'too_large',
    `${reason}, which is too many to review; close it and split the change`,
  );
}

/** Infers the door of a proposal made before 0.4.0, which has no `door` field. */
function guessEntryPoint({ mutations, staged, isForced }: Content): Door {
  if (staged !== undefined) return isForced ? 'import' : 'git';
  const hasKind = (kind: string) => mutations.some((mutation) => mutation.kind.startsWith(kind));
  if (hasKind('minion.delete')) return 'minion';
  if (hasKind('collection.rule')) return 'rule';
  return hasKind('pillar.') || hasKind('schema.') ? 'pillar' : 'membership';
}

/** Looks up the scopes again, because protected minions may have started using a CA since its rotation was proposed. */
async function withAuthorityScopes(store: Estate['store'], content: Content): Promise<Content> {
  const mutations = content.mutations.map(async (mutation) =>
    mutation.kind === 'authority.rotate'
      ? { ...mutation, scopes: await findScopesOfAuthority(store, mutation.id) }
      : mutation,
  );
  return { ...content, mutations: await Promise.all(mutations) };
}

export function notOpen({ state, ended }: Proposal): ColonnadeError {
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
export function needOf(protection: ProtectionRecord, proposal: Proposal, digest: string): Need {
  const { author, approvals } = proposal;
  const people: Person[] = [];
  for (const { person } of approvals.filter((approval) => approval.digest === digest))
    if (mayApprove(protection, [...authorsOf(proposal), ...people], person)) people.push(person);
  return {
    protection,
    approvals: protection.approvals + (author.identity?.kind === 'ci' ? 1 : 0),
    approvedBy: people.map(nameOf),
  };
}

/** Whether the person is an approver and is not one of `others`. */
export function mayApprove(protection: ProtectionRecord, others: readonly Person[], person: Person): boolean {
  return isApprover(protection, person) && !others.some((other) => isSamePerson(protection, other, person));
}
