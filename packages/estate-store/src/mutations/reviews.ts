import { isDeepStrictEqual } from 'node:util';
import { ColonnadeError } from '@colonnade/contracts/basics';
import { toAppliedCommitNoteKey } from '../records/record-history.ts';
import type { RepositoryRecord } from '../records/records.ts';
import type { RowStore } from '../records/rows.ts';
import { checkExpectedTick } from '../rules/expect.ts';
import { findOwnedSince, toScopeKey } from '../rules/owned-since.ts';
import type { ExpectedTick, MutationHandlers } from './tx.ts';

export type RepositoryDraft = Pick<RepositoryRecord, 'id' | 'owner' | 'owns' | 'trusts' | 'team'>;

export type ReviewSetupMutation =
  /** Turning reviews off fails with `conflict` while any record needs them. */
  | { kind: 'reviews.switch'; isOn: boolean }
  /** Keeps the record of the last applied commit. Fails with `conflict` while reviews are off. */
  | { kind: 'repository.put'; expect: ExpectedTick; record: RepositoryDraft }
  | { kind: 'repository.applied'; id: string; expect: number; commit: string; comparedTick: number }
  | { kind: 'repository.delete'; id: string; expect: number | undefined };

export const reviewSetupMutations: MutationHandlers<ReviewSetupMutation> = {
  /** @throws ColonnadeError conflict */
  async 'reviews.switch'({ rows }, { isOn }) {
    if (!isOn) {
      for (const table of ['repositories', 'schemas', 'protections'] as const)
        if (await rows.has(table, {}))
          throw new ColonnadeError('conflict', `there are ${table}; delete them first`);
      if (await rows.has('proposals', { state: 'open' }))
        throw new ColonnadeError('conflict', 'there are open proposals; close them first');
    }
    if ((await rows.hasReviews()) !== isOn) await rows.switchReviews(isOn);
  },

  /** @throws ColonnadeError conflict | already_exists | not_found | precondition_failed */
  async 'repository.put'({ rows, tick }, { expect, record }) {
    await requireReviewsEnabled(rows);
    const existing = await rows.get('repositories', record.id);
    checkExpectedTick('repository', existing, expect);
    const ownsSince =
      existing && isDeepStrictEqual(getScopeKeys(existing), getScopeKeys(record)) ? existing.ownsSince : tick;
    const scopes = record.owns.map((scope) => ({
      ...scope,
      since: (existing && findOwnedSince(existing, scope)) ?? tick,
    }));
    const scopeTicks = { asOf: ownsSince, scopes };
    const { team: _, ...kept } = existing ?? {};
    await rows.put('repositories', { ...kept, ...record, ownsSince, scopeTicks, tick });
  },

  /** @throws ColonnadeError not_found | precondition_failed */
  async 'repository.applied'({ rows, tick }, { id, expect, commit: appliedCommit, comparedTick }) {
    checkExpectedTick('repository', await rows.getTick('repositories', id), expect);
    await rows.set('repositories', id, { appliedCommit, comparedTick, appliedTick: tick, tick });
    await rows.put('notes', { id: toAppliedCommitNoteKey(tick), reason: appliedCommit, tick });
  },

  /** @throws ColonnadeError not_found | precondition_failed */
  async 'repository.delete'({ rows }, { id, expect }) {
    checkExpectedTick('repository', await rows.getTick('repositories', id), expect);
    await rows.delete('repositories', id);
  },
};

/** @throws ColonnadeError conflict */
export async function requireReviewsEnabled(rows: RowStore): Promise<void> {
  if (await rows.hasReviews()) return;
  throw new ColonnadeError('conflict', 'reviews are off; run "colonnade review enable" first');
}

function getScopeKeys({ owns, team }: Pick<RepositoryRecord, 'owns' | 'team'>): Set<string> {
  return new Set([
    ...owns.map(toScopeKey),
    ...(team?.collections.map((id) => `team collection ${id}`) ?? []),
    ...(team?.minions.map((pattern) => `team minions ${pattern}`) ?? []),
  ]);
}
