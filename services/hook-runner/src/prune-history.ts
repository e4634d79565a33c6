import { readdir, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { DAY_MS } from '@colonnade/contracts/time';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import { ignoreMissing } from '@colonnade/service-kit/ignore-missing';
import type { HookRunnerConfig } from './config.ts';
import { getRejectedInventoryFolder } from './inventories.ts';
import type { RunStore } from './store/run-store.ts';

/** Removes runs and rejected inventories that are older than the history's retention period. */
export async function pruneHistory(
  config: Pick<HookRunnerConfig, 'historyDays' | 'stateDir'>,
  store: RunStore,
  dateGuard: DateGuard,
): Promise<void> {
  const nowMs = dateGuard.trustedNowMs();
  if (nowMs === undefined) return;
  const beforeMs = nowMs - config.historyDays * DAY_MS;
  try {
    store.pruneBefore(beforeMs);
    store.generations.pruneBefore(beforeMs);
    store.retries.pruneBefore(beforeMs);
  } finally {
    // The store fails on a full disk, but removing files can still free space.
    await removeBefore(getRejectedInventoryFolder(config), beforeMs);
  }
}

async function removeBefore(folder: string, ms: number): Promise<void> {
  for (const name of (await readdir(folder).catch(ignoreMissing)) ?? []) {
    const file = path.join(folder, name);
    const stats = await stat(file).catch(ignoreMissing);
    if (stats !== undefined && stats.mtimeMs < ms) await rm(file, { force: true });
  }
}
