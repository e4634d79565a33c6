// Closes the proposals that can no longer be applied, and removes those that ended long ago.
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import type { Estate } from '../estate/estate.ts';
import { type ProposalCloseKind, parseProposal, readOpenProposals } from '../estate/stored-proposals.ts';
import { listSealedIds } from '../secrets/sealed-ids.ts';
import type { Telemetry } from '../telemetry.ts';
import { buildKeptContent, computeKeptUntilMs } from './kept-values.ts';
import {
  buildProposalWrite,
  endProposal,
  isAwaitingReview,
  type Proposal,
  toProposalIdPrefix,
} from './proposal.ts';

type Deps = Pick<Estate, 'store' | 'write'>;

const SYSTEM_ACTOR = 'pillar-api';
/** The number of proposals that one transaction removes. */
const REMOVAL_BATCH_SIZE = 100;

export async function closeProposal(
  { store, write }: Deps,
  proposal: Proposal,
  by: string,
  reason: string,
  how?: ProposalCloseKind,
): Promise<void> {
  const closed = endProposal(proposal, 'closed', by, reason, how);
  const kept = await buildKeptContent(store, proposal);
  await write({ by, ...buildProposalWrite(closed, { type: 'proposal.closed', by }, kept) });
}

/**
 * Closes expired proposals, and erases the values that closed ones have kept long enough.
 * @throws ColonnadeError if the store fails
 */
export async function closeExpiredProposals(deps: Deps, dateGuard: DateGuard): Promise<void> {
  const nowMs = dateGuard.trustedNowMs();
  if (nowMs === undefined) return;
  for (const proposal of await readOpenProposals(deps.store))
    if (proposal.expiresAtMs <= nowMs) await closeProposal(deps, proposal, SYSTEM_ACTOR, 'it expired');
  for (const id of await deps.store.listProposalIdsWithContent(toProposalIdPrefix(nowMs))) {
    const record = await deps.store.getProposal(id);
    if (record === undefined || computeKeptUntilMs(parseProposal(record)) <= nowMs)
      await deps.write({ by: SYSTEM_ACTOR, mutations: [{ kind: 'proposal.erase', id }] });
  }
}

/**
 * Closes the proposals that a repository had before one of its commits was applied, and those whose secrets the commit
 * took. It never throws, because the apply has succeeded, and a proposal that stays open is shown as outdated.
 */
export async function closeReplacedProposals(
  { estate, telemetry }: { estate: Pick<Estate, 'store' | 'write'>; telemetry: Pick<Telemetry, 'jobFailed'> },
  applied: { repository: string; commit: string; by: string; atMs: number },
): Promise<void> {
  const { repository, commit, by, atMs } = applied;
  const log = (error: unknown) => telemetry.jobFailed('closeReplacedProposals', error);
  const closeIfReplaced = async (proposal: Proposal) => {
    if (proposal.repository === repository && proposal.createdAtMs <= atMs)
      return await closeProposal(estate, proposal, by, `replaced by the apply of ${commit}`);
    if (proposal.sealed === undefined) return;
    const { pillarenv, name, fields } = proposal.sealed;
    const [pillar] = await estate.store.pickPillars({ pillarenv: [pillarenv], name: [name] });
    const storedIds = new Set(listSealedIds(pillar).map(({ id }) => id));
    if (fields.every(({ id }) => storedIds.has(id)))
      await closeProposal(estate, proposal, by, `its secret was stored by the apply of ${commit}`, 'used');
  };
  for (const proposal of (await readOpenProposals(estate.store).catch(log)) ?? [])
    await closeIfReplaced(proposal).catch(log);
}

/**
 * Removes the proposals that ended before a time. An emergency change ends when it is acknowledged.
 * @throws ColonnadeError if the store fails
 */
export async function removeEndedProposals(
  { store, write }: Deps,
  beforeMs: number,
  signal: AbortSignal,
): Promise<void> {
  // The store records no time when it closes a proposal itself, but that can't have happened after it expired.
  const hasEnded = (proposal: Proposal) =>
    !isAwaitingReview(proposal) && (proposal.ended?.atMs ?? proposal.expiresAtMs) < beforeMs;
  for (
    let after: string | undefined = toProposalIdPrefix(beforeMs);
    after !== undefined && !signal.aborted;
  ) {
    const { rows, next } = await store.listProposals(undefined, { after, limit: REMOVAL_BATCH_SIZE });
    const ended = rows.map(parseProposal).filter(hasEnded);
    if (ended.length > 0)
      await write({ by: SYSTEM_ACTOR, mutations: ended.map(({ id }) => ({ kind: 'proposal.delete', id })) });
    after = next;
  }
}
