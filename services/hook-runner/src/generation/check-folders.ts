import type { HookRunnerConfig } from '../config.ts';
import { forEachConcurrently } from '../for-each.ts';
import type { GenerationStore } from '../store/generation-store.ts';
import { formatMinionName, parseMinionName } from '../store/touched-targets.ts';
import type { Telemetry } from '../telemetry.ts';
import {
  getPolicyFolders,
  listMinionFolders,
  readPolicyDigest,
  repairInterruptedSwap,
} from './policy-folders.ts';

/** How many folders are checked at once. */
const CONCURRENCY = 8;
const LOG_EVERY = 2000;

/**
 * Runs before the first generation. It completes interrupted swaps, and touches each minion whose folder doesn't match
 * the store. That happens if the power failed before the folder was written to disk, or if someone removed the folder.
 * @throws ColonnadeError `conflict` if another runner is now the leader
 */
export async function reconcilePolicyFolders(
  { stateDir }: Pick<HookRunnerConfig, 'stateDir'>,
  store: Pick<GenerationStore, 'readAllDigests' | 'forgetDigests'>,
  telemetry: Pick<Telemetry, 'policiesChecked' | 'policiesDiffer' | 'policiesUnusable'>,
  signal: AbortSignal,
): Promise<void> {
  const storedDigests = store.readAllDigests();
  const names = new Set([
    ...storedDigests.keys(),
    ...(await listMinionFolders(stateDir)).map(formatMinionName),
  ]);
  const mismatched: string[] = [];
  const startedMs = performance.now();
  let checked = 0;
  await forEachConcurrently([...names], CONCURRENCY, async (name) => {
    if (signal.aborted) return;
    const { master, id } = parseMinionName(name);
    const folders = getPolicyFolders(stateDir, master, id);
    // A folder that cannot be repaired only affects its own minion, which fails in its next generation.
    await repairInterruptedSwap(folders).catch((error) => telemetry.policiesUnusable(name, error));
    const digest = storedDigests.get(name);
    if (digest !== undefined && digest !== (await readPolicyDigest(folders.current))) mismatched.push(name);
    checked += 1;
    if (checked % LOG_EVERY === 0 || checked === names.size) {
      telemetry.policiesChecked(checked, names.size, performance.now() - startedMs);
    }
  });
  if (mismatched.length === 0) return;
  telemetry.policiesDiffer(mismatched);
  store.forgetDigests(mismatched.map(parseMinionName));
}
