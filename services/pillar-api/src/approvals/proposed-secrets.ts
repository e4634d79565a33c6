import { ColonnadeError, isWholeSecret, missing, type ProposalPlan, readOutline } from '@colonnade/contracts';
import { deferredOf, type Mutation, type PillarDraft, readProposed } from '@colonnade/estate-store';
import { pidOf, pillarAfter, writtenPidOf } from '../effects/mutated.ts';
import type { Estate } from '../estate/estate.ts';
import { nameEnv } from '../estate/name-env.ts';
import type { Content } from '../estate/pipeline-types.ts';
import { readProposal } from '../estate/stored-proposals.ts';
import { hasOtherSecrets } from './describe.ts';
import { compareWithPresent } from './outdated.ts';
import { type ReplayParts, withReplayed } from './plan.ts';

type Store = Estate['store'];
type PillarVersions = { before: PillarDraft | undefined; after: PillarDraft };

/** Lists the pillars whose proposed secrets a reviewer may want to reveal: new ones, and those about to be unsealed. */
export async function listProposedSecrets(
  store: Store,
  mutations: readonly Mutation[],
): Promise<NonNullable<ProposalPlan['secrets']>> {
  const secrets: NonNullable<ProposalPlan['secrets']> = [];
  for (const mutation of mutations) {
    const versions = await readPillarVersions(store, mutation);
    // A deferred move has no ciphertext for its new place yet.
    if (!versions?.after.isSecret || deferredOf(mutation)?.step === 'move') continue;
    const { before, after } = versions;
    if (!deferredOf(mutation) && (!hasOtherSecrets(before, after) || onlyRemoves(before, after))) continue;
    const { pid, name, pillarenv } = after;
    secrets.push({ pid, name, pillarenv, scope: nameEnv(pillarenv), is_whole: isWholeSecret(after) });
  }
  return secrets;
}

function onlyRemoves(before: PillarDraft | undefined, after: PillarDraft): boolean {
  const [previousIds, proposedIds] = [before, after].map(
    (pillar) => pillar && readOutline(pillar.value)?.sealed.map(({ id }) => id),
  );
  return proposedIds?.every((id) => previousIds?.includes(id)) === true;
}

/**
 * Returns a pillar as it is now and as an open proposal would write it, along with the proposal's tick. An outdated
 * proposal's pillar is returned as it was proposed. `since` is the estate's tick when the proposal was made, and
 * `isTransfer` is true for a move or a restore.
 * @throws ColonnadeError `not_found` | `conflict` if the proposal has ended | errors from crypto-kms
 */
export async function readProposedPillar(
  deps: ReplayParts,
  id: string,
  pid: string,
): Promise<PillarVersions & { tick: number; since: number; isTransfer: boolean }> {
  const { store } = deps.estate;
  const proposal = await store.getProposal(id);
  if (proposal === undefined)
    throw new ColonnadeError('not_found', 'there is no such proposal', missing('proposal'));
  const text = await store.getProposed(id);
  if (text === undefined)
    throw new ColonnadeError('conflict', 'the proposal is not open, so it no longer holds any values');
  const stored = readProposed<Content>(text);
  const pillarContent = {
    ...stored,
    mutations: stored.mutations.filter((candidate) => writtenPidOf(candidate) === pid),
  };
  const freshness = await compareWithPresent(store, readProposal(proposal), pillarContent);
  const {
    mutations: [mutation],
  } =
    freshness.outdated === undefined
      ? await withReplayed(deps, pillarContent, freshness.overtaken)
      : pillarContent;
  const versions = mutation && (await readPillarVersions(store, mutation));
  if (versions === undefined)
    throw new ColonnadeError('not_found', 'the proposal does not write this pillar');
  const { since = proposal.tick } = readProposal(proposal);
  const before = (await store.getPillar(pid)) ?? versions.before;
  const isTransfer = mutation?.kind === 'pillar.move' || mutation?.kind === 'pillar.restore';
  return { ...versions, before, tick: proposal.tick, since, isTransfer };
}

/** `before` is the version that the mutation is based on, which may have been replaced, moved or deleted since. */
async function readPillarVersions(store: Store, mutation: Mutation): Promise<PillarVersions | undefined> {
  const pid = pidOf(mutation);
  const tick = 'expectTick' in mutation ? mutation.expectTick : undefined;
  const before = pid === undefined ? undefined : await readBase(store, pid, tick);
  const after = pillarAfter(mutation, before);
  return after && { before, after };
}

async function readBase(store: Store, pid: string, tick: number | undefined) {
  const current = await store.getPillar(pid);
  if (tick === undefined || tick === current?.tick) return current;
  const base = await store.getVersion(pid, tick);
  if (base === undefined || base.purged) return current;
  return base.op === 'delete' ? undefined : base;
}
