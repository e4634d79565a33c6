import assert from 'node:assert/strict';
import { once } from 'node:events';
import { isDeepStrictEqual } from 'node:util';
import { isLookupName } from '../estate.ts';
import { listChangedLookups } from '../lookups.ts';
import { mapSecrets, viewHosts } from '../merge.ts';
import { splitKey } from '../operations/minions.ts';
import { type Invariant, PATIENCE_MS } from './invariant.ts';

/** Must run before the minions ask for their new values. */
export const changedMinionsAreBehind: Invariant = (run) => {
  const { store, seen, send } = run.world;
  /** Each minion's values when its pillar last compiled. */
  const compiled = new Map<string, unknown>();
  return async ({ before, after, previous, sample, count }) => {
    const views = viewHosts(after);
    for (const key of compiled.keys()) if (!(key in views)) compiled.delete(key);
    const changed = Object.entries(views).flatMap(([key, { auto, collections }]) => {
      const pillar = Object.fromEntries(Object.entries(auto.values).filter(([name]) => !isLookupName(name)));
      const values = [mapSecrets(pillar, (text) => text), collections.toSorted()];
      const lookups = listChangedLookups(before, after, key, previous.uses.get(key)?.lookups ?? []);
      if (auto.isBroken || (lookups.length === 0 && isDeepStrictEqual(values, compiled.get(key)))) return [];
      compiled.set(key, values);
      return key;
    });
    if (changed.length === 0) return;
    // Mergers report requests late, so `behind` alone could be left over from an earlier step.
    const signal = AbortSignal.timeout(PATIENCE_MS);
    for (;;) {
      const eventCount = seen.events.length;
      const rows = await store.getMinionStates(run.clock.incarnation, changed.map(splitKey));
      const missed = changed.filter((_, index) => (rows[index]?.changedTick ?? 0) <= previous.tick);
      if (missed.length === 0) break;
      assert.ok(!signal.aborted, `the values of ${missed.join(' and ')} changed, but no generation says so`);
      if (seen.events.length === eventCount) await once(seen.signals, 'event', { signal }).catch(() => {});
    }
    for (const key of sample(changed, 1)) {
      const { body } = await send('lead', {
        route: 'GET /masters/:master/minions/:id',
        params: splitKey(key),
      });
      assert.notEqual(body.state, 'current', `the values of ${key} changed`);
      count(`minions ${body.state}`);
    }
  };
};
