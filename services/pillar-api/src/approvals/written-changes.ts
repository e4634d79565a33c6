// Shows what an applied proposal or an emergency wrote. Pillar values come from the history, so that sealing, purging
// and retention remove them here too.
import {
  type ChangeRow,
  decodeTree,
  encodeOrdered,
  type ProposalView,
  zChangeRow,
} from '@colonnade/contracts';
import type { Mutation, PillarVersion } from '@colonnade/estate-store';
import { parseValue } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import { createPastTargetLocator } from '../auth/past-targets.ts';
import { createPermissionFilter } from '../auth/rights.ts';
import { getWrittenPid } from '../effects/simulate-mutations.ts';
import type { Estate } from '../estate/estate.ts';
import type { Proposal, ProposalWriteSummary } from '../estate/stored-proposals.ts';
import { limitChangeRows } from '../git/change-rows.ts';
import { describePillarChange } from './describe.ts';
import { viewChanges } from './proposal.ts';

/** A trace is read with every list of proposals, so it must stay small. */
const MAX_PILLARS = 100;
const MAX_ROW_CHARS = 8192;
/** The suffix that a proposal adds to a path. The rows from the history lack it. */
const VERB_SUFFIX = / \((?:unseal|move|rename|restore)\)$/u;

export function buildProposalWriteSummary(
  mutations: readonly Mutation[],
  rows: readonly ChangeRow[],
  skipped: readonly string[] = [],
): ProposalWriteSummary {
  let chars = 0;
  return {
    pids: mutations.flatMap((mutation) => getWrittenPid(mutation) ?? []).slice(0, MAX_PILLARS),
    rows: rows
      .filter(({ kind }) => kind !== 'pillar')
      .map((row) => encodeOrdered(zChangeRow, row))
      .filter(({ length }) => {
        chars += length;
        return chars <= MAX_ROW_CHARS;
      }),
    skipped,
  };
}

/**
 * Returns undefined if the proposal wrote nothing, or has no `trace`.
 * @param isShared whether the caller's team may read all of its records
 */
export async function readWrittenChanges(
  store: Estate['store'],
  principal: Principal,
  proposal: Proposal,
  isShared = false,
): Promise<ProposalView['written']> {
  const { state, trace, changesMore, tick, writtenTick = tick } = proposal;
  if (trace === undefined || (state !== 'applied' && state !== 'overridden')) return undefined;
  const canRead = await createPermissionFilter(principal, 'estate:read');
  const canReadAll = isShared || principal.access.estateWide.has('estate:read');
  const rows = canReadAll ? trace.rows.map((text) => decodeTree(zChangeRow, parseValue(text))) : [];
  const pastTargets = createPastTargetLocator(store, principal);
  for (const pid of trace.pids) {
    const versions = await readVersionsAround(store, pid, writtenTick);
    if (versions === undefined) continue;
    const targets = await Promise.all(
      versions.map((version) => version && pastTargets.locateVersion(version)),
    );
    if (targets.every((version) => version === undefined || canRead(version)))
      rows.push(...describePillarChange(...versions));
  }
  const changes = viewChanges(proposal);
  const getChangeKey = ({ kind, scope, path }: (typeof changes)[number]) =>
    `${kind}\0${scope}\0${path.replace(VERB_SUFFIX, '')}`;
  const paths = new Map(changes.map((change) => [getChangeKey(change), change.path]));
  for (const row of rows) row.path = paths.get(getChangeKey(row)) ?? row.path;
  // Still name the changes whose values are unavailable.
  const rowKeys = new Set(rows.map(getChangeKey));
  const rowsWithoutValues = changes
    .filter((change) => !rowKeys.has(getChangeKey(change)))
    .map((change) => ({ ...change, secret: false }));
  const shownChanges = limitChangeRows([...rows, ...rowsWithoutValues]).changes;
  const total = Math.max(changes.length + changesMore, rows.length + rowsWithoutValues.length);
  const { secrets, secrets_more } = (canReadAll && proposal.fileSecrets) || {};
  return {
    changes: shownChanges,
    changes_more: total - shownChanges.length,
    skipped: [...trace.skipped],
    secrets,
    secrets_more,
  };
}

/** Returns a pillar before and after a tick, or undefined if the history no longer has both values. */
async function readVersionsAround(
  store: Estate['store'],
  pid: string,
  tick: number,
): Promise<[PillarVersion | undefined, PillarVersion | undefined] | undefined> {
  const after = await store.getVersion(pid, tick);
  if (after === undefined || after.purged) return undefined;
  if (after.op === 'create') return [undefined, after];
  if (after.op === 'delete') return [after, undefined];
  const before = await store.getVersionBefore(pid, tick);
  if (before?.op === 'delete') return [undefined, after];
  return before === undefined || before.purged ? undefined : [before, after];
}
