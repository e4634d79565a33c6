import type { HookRunnerConfig } from '../config.ts';
import { forEachAtOnce } from '../for-each.ts';
import type { GenerationStore } from '../store/generation-store.ts';
import { minionNamed, nameOf } from '../store/touches.ts';
import type { Telemetry } from '../telemetry.ts';
import { listFolders, policyFolders, readDigest, repairFolders } from './policy-folders.ts';

/** How many folders are checked at once. */
const CONCURRENCY = 8;
const LOG_EVERY = 2000;

/**
 * Runs before the first generation. It completes interrupted swaps, and touches each minion whose folder doesn't match
 * the store. That happens if the power failed before the folder was written to disk, or if someone removed the folder.
 * @throws ColonnadeError `conflict` if another runner is now the leader
 */
export async function checkFolders(
  { stateDir }: Pick<HookRunnerConfig, 'stateDir'>,
  store: Pick<GenerationStore, 'digests' | 'forgetDigests'>,
  telemetry: Pick<Telemetry, 'policiesChecked' | 'policiesDiffer' | 'policiesUnusable'>,
  signal: AbortSignal,
): Promise<void> {
  const storedDigests = store.digests();
  const names = new Set([...storedDigests.keys(), ...(await listFolders(stateDir)).map(nameOf)]);
  const mismatched: string[] = [];
  const startedMs = performance.now();
  let checked = 0;
  await forEachAtOnce([...names], CONCURRENCY, async (name) => {
    if (signal.aborted) return;
    const { master, id } = minionNamed(name);
    const folders = policyFolders(stateDir, master, id);
    // A folder that cannot be repaired only affects its own minion, which fails in its next generation.
    await repairFolders(folders).catch((error) => telemetry.policiesUnusable(name, error));
    const digest = storedDigests.get(name);
    if (digest !== undefined && digest !== (await readDigest(folders.current))) mismatched.push(name);
    checked += 1;
    if (checked % LOG_EVERY === 0 || checked === names.size) {
      telemetry.policiesChecked(checked, names.size, performance.now() - startedMs);
    }
  });
  if (mismatched.length === 0) return;
  telemetry.policiesDiffer(mismatched);
  store.forgetDigests(mismatched.map(minionNamed));
}
