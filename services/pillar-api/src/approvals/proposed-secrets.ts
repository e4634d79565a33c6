import {
  ColonnadeError,
  isWholeSecret,
  missingRecordErrorOptions,
  type ProposalPlan,
  readOutline,
} from '@colonnade/contracts';
import {
  getDeferredSecretStep,
  type Mutation,
  type PillarDraft,
  parseProposedWrite,
} from '@colonnade/estate-store';
import { computePillarAfter, getExistingPid, getWrittenPid } from '../effects/simulate-mutations.ts';
import { describePillarenv } from '../estate/describe-pillarenv.ts';
import type { Estate } from '../estate/estate.ts';
import type { ProposalContent } from '../estate/pipeline-types.ts';
import { parseProposal } from '../estate/stored-proposals.ts';
import { hasChangedSecrets } from './describe.ts';
import { compareWithCurrent } from './outdated.ts';
import { type ReplayDeps, replayMutations } from './plan.ts';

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
    if (!versions?.after.isSecret || getDeferredSecretStep(mutation)?.step === 'move') continue;
    const { before, after } = versions;
    if (
      !getDeferredSecretStep(mutation) &&
      (!hasChangedSecrets(before, after) || onlyRemovesSecrets(before, after))
    )
      continue;
    const { pid, name, pillarenv } = after;
    secrets.push({
      pid,
      name,
      pillarenv,
      scope: describePillarenv(pillarenv),
      is_whole: isWholeSecret(after),
    });
  }
  return secrets;
}

function onlyRemovesSecrets(before: PillarDraft | undefined, after: PillarDraft): boolean {
  const listFieldIds = (pillar: PillarDraft) => readOutline(pillar.value)?.sealed.map(({ id }) => id);
  const previousIds = before && listFieldIds(before);
  const proposedIds = listFieldIds(after);
  return proposedIds?.every((id) => previousIds?.includes(id)) === true;
}

/**
 * Returns a pillar as it is now and as an open proposal would write it, along with the proposal's tick. An outdated
 * proposal's pillar is returned as it was proposed. `since` is the estate's tick when the proposal was made, and
 * `isTransfer` is true for a move or a restore.
 * @throws ColonnadeError `not_found` | `conflict` if the proposal has ended | errors from crypto-kms
 */
export async function readProposedPillar(
  deps: ReplayDeps,
  id: string,
  pid: string,
): Promise<PillarVersions & { tick: number; since: number; isTransfer: boolean; isRestore: boolean }> {
  const { store } = deps.estate;
  const proposal = await store.getProposal(id);
  if (proposal === undefined)
    throw new ColonnadeError('not_found', 'there is no such proposal', missingRecordErrorOptions('proposal'));
  const text = await store.getProposalContent(id);
  if (text === undefined)
    throw new ColonnadeError('conflict', 'the proposal is not open, so it no longer holds any values');
  const stored = parseProposedWrite<ProposalContent>(text);
  const pillarContent = {
    ...stored,
    mutations: stored.mutations.filter((candidate) => getWrittenPid(candidate) === pid),
  };
  const freshness = await compareWithCurrent(store, parseProposal(proposal), pillarContent);
  const {
    mutations: [mutation],
  } =
    freshness.outdated === undefined
      ? await replayMutations(deps, pillarContent, freshness.overtaken)
      : pillarContent;
  const versions = mutation && (await readPillarVersions(store, mutation));
  if (versions === undefined)
    throw new ColonnadeError('not_found', 'the proposal does not write this pillar');
  const { since = proposal.tick } = parseProposal(proposal);
  const before = (await store.getPillar(pid)) ?? versions.before;
  const isRestore = mutation?.kind === 'pillar.restore';
  const isTransfer = isRestore || mutation?.kind === 'pillar.move';
  return { ...versions, before, tick: proposal.tick, since, isTransfer, isRestore };
}

/** `before` is the version that the mutation is based on, which may have been replaced, moved or deleted since. */
async function readPillarVersions(store: Store, mutation: Mutation): Promise<PillarVersions | undefined> {
  const pid = getExistingPid(mutation);
  const tick = 'expectTick' in mutation ? mutation.expectTick : undefined;
  const before = pid === undefined ? undefined : await readBase(store, pid, tick);
  const after = computePillarAfter(mutation, before);
  return after && { before, after };
}

async function readBase(store: Store, pid: string, tick: number | undefined) {
  const current = await store.getPillar(pid);
  if (tick === undefined || tick === current?.tick) return current;
  const base = await store.getVersion(pid, tick);
  if (base === undefined || base.purged) return current;
  return base.op === 'delete' ? undefined : base;
}
