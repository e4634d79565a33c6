import { VETO_HOOK_KEY } from '../mutations/veto-hook.ts';
import type { EstateSnapshot, EstateSnapshotQuery } from '../port.ts';
import type { Clock } from '../records/bookkeeping.ts';
import type { RowStore } from '../records/rows.ts';
import { type ClockState, inferChangesFromClock, MAX_CHANGED_KEYS } from '../rules/clock.ts';
import { toMinionKey } from '../rules/page.ts';

/** Returns the snapshot if the clock alone answers the query, or undefined if rows must be read. */
export function buildClockOnlySnapshot(
  clock: ClockState,
  query: EstateSnapshotQuery,
): EstateSnapshot | undefined {
  const { scopes, masters, minions, tasks = [], inventories = [] } = query;
  if (
    query.collections ||
    query.vetoHook ||
    scopes.length + masters.length + minions.length + tasks.length + inventories.length > 0
  )
    return undefined;
  const changed = inferChangesFromClock(clock, query.since);
  if (changed === undefined) return undefined;
  const { incarnation, tick } = clock;
  const emptyRows = { scopes: new Map(), masters: new Map(), minions: new Map(), tasks: new Map() };
  return {
    clock: { incarnation, tick },
    changed,
    collections: undefined,
    ...emptyRows,
    ...toMigrationField(clock),
  };
}

/** Reads one snapshot. The queries run in sequence, because a transaction or session cannot run two at once. */
export async function readSnapshot(
  rows: RowStore,
  clock: ClockState,
  query: EstateSnapshotQuery,
): Promise<EstateSnapshot> {
  const { incarnation, tick } = clock;
  return {
    clock: { incarnation, tick },
    changed: await readChangedKeys(rows, clock, query.since),
    scopes: await rows.readScopes(query.scopes),
    collections: query.collections ? await rows.find('collections') : undefined,
    masters: await rows.getAll('masters', query.masters),
    minions: await rows.getAll('minions', query.minions.map(toMinionKey)),
    tasks: await rows.getAll('tasks', query.tasks ?? []),
    ...(query.inventories?.length
      ? { inventories: await rows.getAll('inventories', query.inventories) }
      : {}),
    ...toMigrationField(clock),
    ...(query.vetoHook && { generationKey: await rows.readMetadata(VETO_HOOK_KEY) }),
  };
}

function toMigrationField({ isUnmigrated }: ClockState): Pick<EstateSnapshot, 'isUnmigrated'> {
  return isUnmigrated ? { isUnmigrated } : {};
}

export async function readChangedKeys(
  rows: RowStore,
  clock: ClockState,
  since: Clock | undefined,
): Promise<EstateSnapshot['changed']> {
  const inferred = inferChangesFromClock(clock, since);
  if (since === undefined || inferred !== undefined) return inferred ?? 'all';
  return (await rows.readChanges(since.tick, MAX_CHANGED_KEYS)) ?? 'all';
}
