// Wakes the services that wait for their pillars to change. They share one listener on the change feed, and are indexed
// by what they read, so neither a write nor an idle second costs anything for the others.
import { SERVICES_MASTER } from '@colonnade/contracts';
import type { ChangeKey, EstateStore, MinionRecord } from '@colonnade/estate-store';
import { listServiceScopes } from '@colonnade/merge';
import { indexCollections } from '../estate/collection-index.ts';
import type { ChangeFeed, FeedUpdate } from '../estate/live-feed/feed.ts';

/** A service's memberships and the scopes that they gave it. */
export type WatchedService = Pick<MinionRecord, 'id' | 'collections'> & { scopes: readonly string[] };

/** Open it before reading the store, so that it notices a write that comes between the read and the wait. */
export type ScopeWatch = Disposable & {
  /** @returns true if the service's pillars may have changed, and false if the signal or a shutdown ended the wait */
  wait(service: WatchedService, signal: AbortSignal): Promise<boolean>;
};

export type ScopeWatcher = Disposable & {
  /** @throws ColonnadeError `unavailable` */
  open(): Promise<ScopeWatch>;
};

type Waiter = { service: WatchedService; finish(hasChanged: boolean): void };

function listChangeKeys({ id, scopes }: WatchedService): ChangeKey[] {
  return [`minion:${SERVICES_MASTER}/${id}`, ...scopes.map((scope) => `scope:${scope}` as const)];
}

export function mayAffect(changed: FeedUpdate['changed'], service: WatchedService): boolean {
  return (
    changed === 'all' ||
    ['collections' as const, ...listChangeKeys(service)].some((key) => changed.includes(key))
  );
}

export function createScopeWatcher(
  store: Pick<EstateStore, 'listCollections'>,
  feed: Pick<ChangeFeed, 'listen'>,
): ScopeWatcher {
  /** The updates that each watch has missed because it isn't waiting yet. */
  const backlogs = new Set<FeedUpdate[]>();
  const waiters = new Set<Waiter>();
  const waitersByKey = new Map<ChangeKey, Set<Waiter>>();
  let subscription: Promise<() => void> | undefined;
  let watchCount = 0;
  let isClosed = false;

  const wakeMoved = async (candidates: readonly Waiter[]) => {
    const { tree } = indexCollections(await store.listCollections());
    for (const { service, finish } of candidates) {
      const isIntact = service.collections.every((id) => tree.get(id) !== undefined);
      if (!isIntact || String(listServiceScopes(service, tree)) !== String(service.scopes)) finish(true);
    }
  };
  const onUpdate = (update: FeedUpdate) => {
    for (const backlog of backlogs) backlog.push(update);
    const wake = (woken: Iterable<Waiter>) => {
      for (const { finish } of woken) finish(true);
    };
    if (update.changed === 'all') return wake(waiters);
    for (const key of update.changed) wake(waitersByKey.get(key) ?? []);
    if (!update.changed.includes('collections')) return;
    const candidates = [...waiters];
    wakeMoved(candidates).catch(() => wake(candidates));
  };
  const wait = (service: WatchedService, signal: AbortSignal) => {
    const keys = listChangeKeys(service);
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const onAbort = () => waiter.finish(false);
    const waiter: Waiter = {
      service,
      finish(hasChanged) {
        waiters.delete(waiter);
        for (const key of keys) {
          waitersByKey.get(key)?.delete(waiter);
          if (waitersByKey.get(key)?.size === 0) waitersByKey.delete(key);
        }
        signal.removeEventListener('abort', onAbort);
        resolve(hasChanged);
      },
    };
    waiters.add(waiter);
    for (const key of keys) waitersByKey.set(key, (waitersByKey.get(key) ?? new Set()).add(waiter));
    signal.addEventListener('abort', onAbort);
    return promise;
  };

  return {
    async open() {
      const backlog: FeedUpdate[] = [];
      backlogs.add(backlog);
      watchCount += 1;
      subscription ??= feed.listen(onUpdate);
      const current = subscription;
      const close = () => {
        backlogs.delete(backlog);
        watchCount -= 1;
        if (watchCount > 0) return;
        subscription = undefined;
        unsubscribe?.();
      };
      let unsubscribe: (() => void) | undefined;
      try {
        unsubscribe = await current;
      } catch (error) {
        close();
        throw error;
      }
      return {
        async wait(service, signal) {
          backlogs.delete(backlog);
          if (isClosed || signal.aborted) return false;
          if (backlog.some(({ changed }) => mayAffect(changed, service))) return true;
          return await wait(service, signal);
        },
        [Symbol.dispose]: close,
      };
    },
    [Symbol.dispose]() {
      isClosed = true;
      for (const { finish } of waiters) finish(false);
    },
  };
}
