import { rm } from 'node:fs/promises';
import path from 'node:path';
import type { Bus } from '@colonnade/bus';
import { zMasterId, zMinionId } from '@colonnade/contracts';
import { forEachAtOnce } from '../for-each.ts';
import { unpackPolicy } from '../generation/packed-policy.ts';
import { policyFolders, removeFolders } from '../generation/policy-folders.ts';
import { refreshFolder } from '../refresh-queue.ts';
import type { RunStore } from '../store/run-store.ts';
import { minionNamed } from '../store/touches.ts';
import { DELETION_KEEP_S, readRows } from './copy.ts';

/** A replica that was this far behind may have missed the note of a deletion. */
const LONGEST_LAG_MS = (DELETION_KEEP_S - 15) * 1000;
const FOLDERS_AT_ONCE = 8;

/** A state folder that follows the leader's copy. */
export type Replica = {
  /** The sequence up to which it has the stream. */
  position(): number;
  /**
   * Applies the next page of the stream, after starting afresh if need be.
   * @param hasPolicies as the lease says
   * @returns false if there was nothing more
   */
  advance(hasPolicies: boolean): Promise<boolean>;
  /** Whether it has been up to date lately. */
  isCurrent(): boolean;
  /** The next `advance` starts afresh. */
  forget(): void;
};

export function createReplica(bus: Bus, store: RunStore, stateDir: string): Replica {
  let state: { hasPolicies: boolean; afterSeq: number; currentMs: number | undefined } | undefined;
  const isCurrent = () =>
    state?.currentMs !== undefined && performance.now() - state.currentMs < LONGEST_LAG_MS;
  return {
    position: () => state?.afterSeq ?? 0,
    isCurrent,
    forget() {
      state = undefined;
    },
    async advance(hasPolicies) {
      if (state?.hasPolicies !== hasPolicies || (state.currentMs !== undefined && !isCurrent())) {
        await empty(store, stateDir, hasPolicies || state?.hasPolicies === true);
        state = { hasPolicies, afterSeq: 0, currentMs: undefined };
      }
      const askedMs = performance.now();
      const page = await readRows(bus, state.afterSeq);
      if (page === undefined) {
        state.currentMs = askedMs;
        return false;
      }
      const changed = store.rows.policiesIn(page.rows);
      if (hasPolicies) await writePolicies(stateDir, changed);
      store.rows.apply(page.rows);
      state.afterSeq = page.lastSeq;
      return true;
    },
  };
}

/**
 * Old policies must not be served again, and may hold values that have been sealed since. They stay only in a folder that
 * has lost its database: there they may be the newest, and without standbys nothing else has them.
 */
async function empty(store: RunStore, stateDir: string, isShared: boolean): Promise<void> {
  const isSuperseded = isShared || store.lineage.read().folder !== '';
  store.lineage.startReplica();
  const folders = [refreshFolder(stateDir), ...(isSuperseded ? [path.join(stateDir, 'share')] : [])];
  for (const folder of folders) await rm(folder, { recursive: true, force: true });
}

function writePolicies(
  stateDir: string,
  changed: ReadonlyMap<string, Uint8Array | undefined>,
): Promise<void> {
  return forEachAtOnce([...changed], FOLDERS_AT_ONCE, async ([name, packed]) => {
    const { master, id } = minionNamed(name);
    // The name comes from the stream, and must not lead out of `share`.
    if (!zMasterId.safeParse(master).success || !zMinionId.safeParse(id).success) return;
    const folders = policyFolders(stateDir, master, id);
    await (packed === undefined ? removeFolders(folders) : unpackPolicy(packed, folders));
  });
}
