import { isDeepStrictEqual } from 'node:util';
import { toAppliedCommitNoteKey } from '../records/record-history.ts';
import type { RepositoryRecord } from '../records/records.ts';
import { checkExpectedTick } from '../rules/expect.ts';
import { findOwnedSince, toScopeKey } from '../rules/owned-since.ts';
import type { ExpectedTick, MutationHandlers } from './tx.ts';

export type RepositoryDraft = Pick<RepositoryRecord, 'id' | 'owner' | 'owns' | 'trusts' | 'team'>;

export type ReviewSetupMutation =
  /** Keeps the record of the last applied commit. */
  | { kind: 'repository.put'; expect: ExpectedTick; record: RepositoryDraft }
  | {
      kind: 'repository.applied';
      id: string;
      expect: number;
      commit: string;
      comparedTick: number;
      hiddenPids?: readonly string[];
    }
  | { kind: 'repository.delete'; id: string; expect: number | undefined };

export const reviewSetupMutations: MutationHandlers<ReviewSetupMutation> = {
  /** @throws ColonnadeError already_exists | not_found | precondition_failed */
  async 'repository.put'({ rows, tick }, { expect, record }) {
    const existing = await rows.get('repositories', record.id);
    checkExpectedTick('repository', existing, expect);
    const ownsSince =
      existing && isDeepStrictEqual(getScopeKeys(existing), getScopeKeys(record)) ? existing.ownsSince : tick;
    const scopeTicks = record.owns.map((scope) => ({
      ...scope,
      since: (existing && findOwnedSince(existing, scope)) ?? tick,
    }));
    const { team: _, ...kept } = existing ?? {};
    await rows.put('repositories', { ...kept, ...record, ownsSince, scopeTicks, tick });
  },

  /** @throws ColonnadeError not_found | precondition_failed */
  async 'repository.applied'(
    { rows, tick },
    { id, expect, commit: appliedCommit, comparedTick, hiddenPids },
  ) {
    checkExpectedTick('repository', await rows.getTick('repositories', id), expect);
    await rows.set('repositories', id, {
      appliedCommit,
      comparedTick,
      appliedTick: tick,
      ...(hiddenPids && { hiddenPids }),
      tick,
    });
    await rows.put('notes', { id: toAppliedCommitNoteKey(tick), reason: appliedCommit, tick });
  },

  /** @throws ColonnadeError not_found | precondition_failed */
  async 'repository.delete'({ rows }, { id, expect }) {
    checkExpectedTick('repository', await rows.getTick('repositories', id), expect);
    await rows.delete('repositories', id);
  },
};

function getScopeKeys({ owns, team }: Pick<RepositoryRecord, 'owns' | 'team'>): Set<string> {
  return new Set([
    ...owns.map(toScopeKey),
    ...(team?.collections.map((id) => `team collection ${id}`) ?? []),
    ...(team?.minions.map((pattern) => `team minions ${pattern}`) ?? []),
  ]);
}
