import { randomUUID } from 'node:crypto';
import type { SecretUseReport } from '@colonnade/contracts';
import { readSecretUseCount, readSecretUseEpoch } from '../reads/secret-uses.ts';
import type { Clock } from '../records/bookkeeping.ts';
import type { RowStore } from '../records/rows.ts';
import { SECRET_USE_EPOCH_KEY, type SecretUseRow } from '../records/secret-uses.ts';
import { toMinionKey } from '../rules/page.ts';
import { applySecretUseReport, markUnchecked } from '../rules/secret-use.ts';

export type SecretUseEvidence = {
  uses?: readonly SecretUseReport[];
  /** The highest `readSecretUseCount` that any merger has seen. A store with a lower one has gone back in time. */
  seenUseCount?: number | undefined;
  /** Minions whose stored reports a write has overtaken. */
  overtakenUses?: readonly Pick<SecretUseRow, 'master' | 'id'>[];
  /** The records that hook-runner has heard of. One that has changed since stays unchecked. */
  checkedUses?: readonly Pick<SecretUseRow, 'master' | 'id' | 'uncheckedAtMs'>[];
};

/**
 * Starts a new epoch, because a report may have been lost. Every minion then counts as using everything until it
 * compiles again, and its digest changes.
 */
export const voidSecretUses = async (
  store: Pick<RowStore, 'writeMetadata'>,
  { tick, incarnation }: Clock,
): Promise<void> => await store.writeMetadata(SECRET_USE_EPOCH_KEY, `${tick}:${randomUUID()}:${incarnation}`);

export async function recordSecretUses(
  rows: RowStore,
  {
    clock,
    nowMs,
    uses = [],
    seenUseCount,
    checkedUses = [],
    overtakenUses = [],
  }: SecretUseEvidence & { clock: Clock; nowMs: number },
): Promise<void> {
  if (seenUseCount !== undefined) {
    const count = await readSecretUseCount(rows);
    if (count < seenUseCount) await voidSecretUses(rows, clock);
    await rows.writeMetadata('secret-use-count', String(Math.max(count, seenUseCount) + 1));
  }
  const keys = [...uses, ...checkedUses, ...overtakenUses].map(toMinionKey);
  if (keys.length === 0) return;
  const registered = await rows.filterExistingKeys('minions', keys);
  const stored = await rows.getAll('secret_uses', [...registered]);
  const context = { epoch: await readSecretUseEpoch(rows), tick: clock.tick, nowMs };
  const changed = new Map<string, SecretUseRow>();
  for (const checked of checkedUses) {
    const row = stored.get(toMinionKey(checked));
    if (row !== undefined && row.uncheckedAtMs === checked.uncheckedAtMs)
      changed.set(toMinionKey(row), { ...row, uncheckedAtMs: undefined });
  }
  for (const key of overtakenUses.map(toMinionKey)) {
    const row = stored.get(key);
    if (row !== undefined) changed.set(key, markUnchecked(row, nowMs));
  }
  for (const report of uses) {
    const key = toMinionKey(report);
    if (registered.has(key))
      changed.set(key, applySecretUseReport(changed.get(key) ?? stored.get(key), report, context));
  }
  await rows.putAll('secret_uses', [...changed.values()]);
}
