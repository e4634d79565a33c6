import type { HookRunnerConfig } from '../config.ts';
import type { GenerationStore } from '../store/generation-store.ts';
import { type MinionName, nameOf, type Pending } from '../store/touches.ts';
import { folderFaultOf, listFolders, policyFolders, removeFolders } from './policy-folders.ts';
import type { Failure } from './put-policies.ts';

/**
 * How long to keep an orphaned folder while waiting for its deletion event. The stream keeps events for seven days, so
 * none will arrive after eight.
 */
const ORPHAN_RETENTION_MS = 8 * 86_400_000;

/**
 * Removes the policies of deleted minions whose hooks have finished. A minion that is merely missing keeps its folder,
 * because its deletion hooks may not have run yet, and they need that folder.
 */
export async function removeGone(
  { touched, gone }: Pick<Pending, 'touched' | 'gone'>,
  existingMinions: readonly MinionName[],
  { stateDir }: Pick<HookRunnerConfig, 'stateDir'>,
  store: Pick<GenerationStore, 'forget' | 'lost'>,
): Promise<readonly Failure[]> {
  const existingNames = new Set(existingMinions.map(nameOf));
  const toRemove = new Map(
    gone.filter((minion) => !existingNames.has(nameOf(minion))).map((minion) => [nameOf(minion), minion]),
  );
  if (touched.some(({ kind }) => kind === 'all')) {
    const orphans = (await listFolders(stateDir)).filter((minion) => !existingNames.has(nameOf(minion)));
    for (const minion of store.lost(orphans, ORPHAN_RETENTION_MS)) toRemove.set(nameOf(minion), minion);
  }
  const failed: Failure[] = [];
  for (const minion of toRemove.values())
    failed.push(...(await removeMinionPolicies(minion, stateDir, store)));
  return failed;
}

/** @returns a failure if the folder cannot be removed now */
async function removeMinionPolicies(
  { master, id }: MinionName,
  stateDir: string,
  store: Pick<GenerationStore, 'forget'>,
): Promise<readonly Failure[]> {
  const minion = { master, id };
  store.forget(minion);
  const reason = await folderFaultOf(() => removeFolders(policyFolders(stateDir, master, id)));
  return reason === undefined ? [] : [{ minion, reason, retryable: true, gone: true }];
}
