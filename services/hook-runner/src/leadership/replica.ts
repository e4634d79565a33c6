import { rm } from 'node:fs/promises';
import path from 'node:path';
import type { Bus } from '@colonnade/bus';
import { zMasterId, zMinionId } from '@colonnade/contracts';
import type { HookRunnerConfig } from '../config.ts';
import { forEachConcurrently } from '../for-each.ts';
import { unpackPolicy } from '../generation/packed-policy.ts';
import { getPolicyFolders, removeFolders } from '../generation/policy-folders.ts';
import { getRefreshFolder } from '../refresh-queue.ts';
import type { RunStore } from '../store/run-store.ts';
import { parseMinionName } from '../store/touched-targets.ts';
import { readHistoryRows, TOMBSTONE_TTL_S } from './history-copy.ts';

/** A replica that falls this far behind may have missed a tombstone. */
const MAX_LAG_MS = (TOMBSTONE_TTL_S - 15) * 1000;
const FOLDER_CONCURRENCY = 8;

type Config = Pick<HookRunnerConfig, 'stateDir'>;

/** A state folder that follows the leader's copy. */
export type HistoryReplica = {
  /** The last stream sequence that the replica has applied. */
  position(): number;
  /**
   * Applies the next page of the stream, starting over first if necessary.
   * @param hasPolicies the lease's `has_policies`
   * @returns false if there was nothing left to apply
   */
  advance(hasPolicies: boolean): Promise<boolean>;
  /** Whether the replica was recently up to date. */
  isCurrent(): boolean;
  /** Makes the next `advance` start over. */
  reset(): void;
};

export function createHistoryReplica(bus: Bus, store: RunStore, config: Config): HistoryReplica {
  let state: { hasPolicies: boolean; afterSeq: number; currentMs: number | undefined } | undefined;
  const isCurrent = () => state?.currentMs !== undefined && performance.now() - state.currentMs < MAX_LAG_MS;
  return {
    position: () => state?.afterSeq ?? 0,
    isCurrent,
    reset() {
      state = undefined;
    },
    async advance(hasPolicies) {
      if (state?.hasPolicies !== hasPolicies || (state.currentMs !== undefined && !isCurrent())) {
        await clearStateFolder(store, config.stateDir, hasPolicies || state?.hasPolicies === true);
        state = { hasPolicies, afterSeq: 0, currentMs: undefined };
      }
      const requestedMs = performance.now();
      const page = await readHistoryRows(bus, state.afterSeq);
      if (page === undefined) {
        state.currentMs = requestedMs;
        return false;
      }
      const changed = store.rows.extractPolicies(page.rows);
      if (hasPolicies) await writePolicies(config, changed);
      store.rows.apply(page.rows);
      state.afterSeq = page.lastSeq;
      return true;
    },
  };
}

/**
 * Empties the state folder. Old policies are removed because they must not be served again, and may contain values that
 * have since been encrypted. The exception is a folder that has lost its database and has no standbys, since its
 * policies may be the newest and only copy.
 */
async function clearStateFolder(store: RunStore, stateDir: string, isShared: boolean): Promise<void> {
  const isSuperseded = isShared || store.lineage.read().folder !== '';
  store.lineage.startReplica();
  const folders = [getRefreshFolder(stateDir), ...(isSuperseded ? [path.join(stateDir, 'share')] : [])];
  for (const folder of folders) await rm(folder, { recursive: true, force: true });
}

function writePolicies(
  { stateDir }: Config,
  changed: ReadonlyMap<string, Uint8Array | undefined>,
): Promise<void> {
  return forEachConcurrently([...changed], FOLDER_CONCURRENCY, async ([name, packed]) => {
    const { master, id } = parseMinionName(name);
    // The name comes from the stream, so make sure that it cannot escape `share`.
    if (!zMasterId.safeParse(master).success || !zMinionId.safeParse(id).success) return;
    const folders = getPolicyFolders(stateDir, master, id);
    await (packed === undefined ? removeFolders(folders) : unpackPolicy(packed, folders));
  });
}
