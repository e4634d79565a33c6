import type { ScopeTarget } from '@colonnade/contracts';
import type { ChangeKey, Clock, EstateStore } from '@colonnade/estate-store';
import { targetOfEnv } from '@colonnade/merge';
import { readChanges } from '../read-snapshot.ts';

/**
 * What changed up to a clock. `all`: everything must be read again, because too much changed or the estate was
 * restored.
 */
export type Change = { clock: Clock; changed: readonly ChangeKey[] | 'all' };

/** Tells listeners what changes in the estate, whichever process writes it. Asks the store only while somebody listens. */
export type Feed = {
  /** Hears all that is written from now on. @throws ColonnadeError `unavailable` @returns what ends it */
  listen(hear: (change: Change) => void): Promise<() => void>;
  /** Tells the listeners what has changed since the last call. A job calls it. @throws ColonnadeError `unavailable` */
  poll(): Promise<void>;
};

/** What changed since a clock, in one moment of the store. */
export async function readChange(
  store: Pick<EstateStore, 'snapshot'>,
  since: Clock | undefined,
): Promise<Change> {
  const { clock, changed } = await readChanges(store, since);
  return { clock, changed: since === undefined ? [] : changed };
}

export function createFeed(store: Pick<EstateStore, 'snapshot'>): Feed {
  const listeners = new Set<(change: Change) => void>();
  let at: Clock | undefined;
  return {
    async listen(hear) {
      if (at === undefined) {
        const { clock } = await readChange(store, undefined);
        at ??= clock;
      }
      listeners.add(hear);
      return () => listeners.delete(hear);
    },
    async poll() {
      if (listeners.size === 0) {
        // The next listener begins at the clock of its own time.
        at = undefined;
        return;
      }
      const change = await readChange(store, at);
      const isNew = change.changed === 'all' || change.clock.tick > (at?.tick ?? 0);
      at = change.clock;
      if (isNew) for (const hear of listeners) hear(change);
    },
  };
}

/**
 * What a change key is about, which decides who may see it. `tree`: collections were made, moved or renamed; it names
 * none, so every reader gets it. `estate`: only for readers of the whole estate.
 */
export function subjectOfKey(key: ChangeKey): ScopeTarget | 'tree' | 'estate' {
  if (key === 'collections') return 'tree';
  const [kind, rest] = splitOnce(key, ':');
  if (kind === 'minion') return { tgtType: 'minion', tgtId: splitOnce(rest, '/')[1] };
  if (kind === 'task') return { tgtType: 'task', tgtId: rest };
  if (kind !== 'scope') return 'estate';
  const target = targetOfEnv(rest);
  if (target === undefined || target.tgtType === 'task_tpl') return 'estate';
  return { tgtType: target.tgtType, tgtId: target.tgtId };
}

function splitOnce(text: string, separator: string): [string, string] {
  const at = text.indexOf(separator);
  return at === -1 ? [text, ''] : [text.slice(0, at), text.slice(at + 1)];
}
