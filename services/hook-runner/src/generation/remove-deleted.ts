import { DAY_MS } from '@colonnade/contracts/time';
import type { HookRunnerConfig } from '../config.ts';
import type { GenerationStore } from '../store/generation-store.ts';
import { formatMinionName, type MinionName, type PendingChanges } from '../store/touched-targets.ts';
import type { MinionFailure } from './activate-policies.ts';
import { catchFolderProblem, getPolicyFolders, listMinionFolders, removeFolders } from './policy-folders.ts';

/**
 * How long to keep an orphaned folder while waiting for its deletion event. The stream keeps events for seven days, so
 * none will arrive after eight.
 */
const ORPHAN_RETENTION_MS = 8 * DAY_MS;

/**
 * Removes the policies of deleted minions whose hooks have finished. A minion that is merely missing keeps its folder,
 * because its deletion hooks may not have run yet, and they need that folder.
 */
export async function removeDeletedMinionPolicies(
  { touched, gone }: Pick<PendingChanges, 'touched' | 'gone'>,
  existingMinions: readonly MinionName[],
  { stateDir }: Pick<HookRunnerConfig, 'stateDir'>,
  store: Pick<GenerationStore, 'forget' | 'trackOrphans'>,
): Promise<readonly MinionFailure[]> {
  const existingNames = new Set(existingMinions.map(formatMinionName));
  const toRemove = new Map(
    gone
      .filter((minion) => !existingNames.has(formatMinionName(minion)))
      .map((minion) => [formatMinionName(minion), minion]),
  );
  if (touched.some(({ kind }) => kind === 'all')) {
    const orphans = (await listMinionFolders(stateDir)).filter(
      (minion) => !existingNames.has(formatMinionName(minion)),
    );
    for (const minion of store.trackOrphans(orphans, ORPHAN_RETENTION_MS))
      toRemove.set(formatMinionName(minion), minion);
  }
  const failed: MinionFailure[] = [];
  for (const minion of toRemove.values())
    failed.push(...(await removeMinionPolicies(minion, stateDir, store)));
  return failed;
}

/** @returns a failure if the folder cannot be removed now */
async function removeMinionPolicies(
  { master, id }: MinionName,
  stateDir: string,
  store: Pick<GenerationStore, 'forget'>,
): Promise<readonly MinionFailure[]> {
  const minion = { master, id };
  store.forget(minion);
  const reason = await catchFolderProblem(() => removeFolders(getPolicyFolders(stateDir, master, id)));
  return reason === undefined ? [] : [{ minion, reason, retryable: true, gone: true }];
}
