import { minionTarget, type TargetPlace } from '@colonnade/contracts';
import type { ChangeKey, Clock, EstateStore } from '@colonnade/estate-store';
import { parseEnvTarget } from '@colonnade/merge';
import { readClockAndChangedKeys } from '../read-snapshot.ts';

/**
 * The keys that changed up to a clock. `all` means that everything must be reread, because too much changed or the
 * estate was restored.
 */
export type FeedUpdate = { clock: Clock; changed: readonly ChangeKey[] | 'all' };

/**
 * Notifies listeners of changes to the estate, whichever process made them. Polls the store only while there are
 * listeners.
 */
export type ChangeFeed = {
  /**
   * Subscribes to all future writes.
   * @returns a function that unsubscribes
   * @throws ColonnadeError `unavailable`
   */
  listen(listener: (change: FeedUpdate) => void): Promise<() => void>;
  /**
   * Notifies listeners of the changes since the last call. Called by a background job.
   * @throws ColonnadeError `unavailable`
   */
  poll(): Promise<void>;
};

/** Reads the changes since a clock from one snapshot of the store. */
export async function readFeedUpdate(
  store: Pick<EstateStore, 'snapshot'>,
  since: Clock | undefined,
): Promise<FeedUpdate> {
  const { clock, changed } = await readClockAndChangedKeys(store, since);
  if (since === undefined) return { clock, changed: [] };
  // Inventories are not among the keys that clients are told of.
  return {
    clock,
    changed: changed === 'all' ? changed : changed.filter((key) => !key.startsWith('inventory:')),
  };
}

export function createChangeFeed(store: Pick<EstateStore, 'snapshot'>): ChangeFeed {
  const listeners = new Set<(change: FeedUpdate) => void>();
  let lastClock: Clock | undefined;
  return {
    async listen(listener) {
      if (lastClock === undefined) {
        const { clock } = await readFeedUpdate(store, undefined);
        lastClock ??= clock;
      }
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    async poll() {
      if (listeners.size === 0) {
        // The next listener starts from the clock at the time it subscribes.
        lastClock = undefined;
        return;
      }
      const change = await readFeedUpdate(store, lastClock);
      const isNew = change.changed === 'all' || change.clock.tick > (lastClock?.tick ?? 0);
      lastClock = change.clock;
      if (isNew) for (const listener of listeners) listener(change);
    },
  };
}

/**
 * Returns the subject of a change key, which determines who may see it. `tree` means that collections were created,
 * moved or renamed; it names none of them, so every client gets it. `estate` is only for readers of the whole estate.
 */
export function getChangeKeySubject(key: ChangeKey): TargetPlace | 'tree' | 'estate' {
  if (key === 'collections') return 'tree';
  const [kind, rest] = splitOnce(key, ':');
  if (kind === 'minion') {
    const [master, id] = splitOnce(rest, '/');
    return minionTarget(id, master);
  }
  if (kind === 'task') return { tgtType: 'task', tgtId: rest };
  if (kind !== 'scope') return 'estate';
  const target = parseEnvTarget(rest);
  if (target === undefined || target.tgtType === 'task_tpl') return 'estate';
  return target;
}

function splitOnce(text: string, separator: string): [string, string] {
  const index = text.indexOf(separator);
  return index === -1 ? [text, ''] : [text.slice(0, index), text.slice(index + 1)];
}
