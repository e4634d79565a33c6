// The steps that change what Colonnade knows about use. The invariants ask as runners do, which changes nothing.
import assert from 'node:assert/strict';
import { voidSecretUses } from '@colonnade/estate-store';
import { waitFor } from '@colonnade/test-support/wait-for';
import { checkLookups, toTreeLookup } from '../bridge.ts';
import { listHosts } from '../estate.ts';
import { PATIENCE_MS } from '../invariants/invariant.ts';
import { describeLookup, type Lookup, lookUp } from '../lookups.ts';
import { viewHosts } from '../merge.ts';
import type { Run } from '../run.ts';
import { LOOKUPS } from './contents.ts';
import { splitKey } from './minions.ts';
import { ADMIN_ONLY, defineOperation } from './operation.ts';

/** Beyond this, every change would cut someone off, and nobody would be left to skip a rotation. */
const MAX_LOOKUPS = 3;
const DONE = { status: 200, body: {} };

export const LOOKUP_OPERATIONS = {
  lookUp: defineOperation<{ minion: string; lookups: Lookup[] }>({
    routes: [],
    weight: 6,
    choose({ run, estate, one, chance }) {
      const [minion, view] = one(
        Object.entries(viewHosts(estate)).filter(([key]) => {
          const use = run.uses.get(key);
          return !use?.isComplete || use.lookups.length < MAX_LOOKUPS;
        }),
      );
      const known = run.uses.get(minion)?.lookups ?? [];
      const answerable = LOOKUPS.filter((lookup) => lookUp(view, lookup).value !== undefined);
      const choose = () => one(known.length >= MAX_LOOKUPS ? known : chance(0.8) ? answerable : LOOKUPS);
      return { minion, lookups: chance(0.6) ? [choose()] : [choose(), choose()] };
    },
    users: ADMIN_ONLY,
    async perform({ minion, lookups }, { run }) {
      const answered = await checkLookups(run, minion, lookups, false);
      const use = run.uses.get(minion) ?? { lookups: [], isComplete: false };
      // A failed lookup counts too, so that the minion is refreshed once the secret exists.
      const made = [...use.lookups, ...lookups.slice(0, 1), ...answered];
      run.uses.set(minion, {
        lookups: [...new Map(made.map((lookup) => [describeLookup(lookup), lookup])).values()],
        isComplete: use.isComplete || answered.length > 0,
      });
      await waitFor('the record of use', () => compareRecords(run), { limitMs: PATIENCE_MS });
      return DONE;
    },
  }),
  /** pillar-api does this when it learns that a report may have been lost. */
  doubtRecords: defineOperation<object>({
    routes: [],
    weight: 0.6,
    choose: () => ({}),
    users: ADMIN_ONLY,
    async perform(_, { run }) {
      await voidSecretUses(run.world.store, run.clock);
      run.doubted = listHosts(run.estate);
      for (const key of run.doubted)
        run.uses.set(key, { lookups: run.uses.get(key)?.lookups ?? [], isComplete: false });
      return DONE;
    },
  }),
};

async function compareRecords({ world, estate, uses }: Run): Promise<true> {
  const keys = listHosts(estate);
  const describe = (lookups: readonly Lookup[], isComplete: boolean) =>
    `${isComplete ? 'only' : 'at least'} [${lookups.map(describeLookup).sort()}]`;
  for (const [index, record] of (await world.store.getSecretUses(keys.map(splitKey))).entries()) {
    const { lookups = [], isComplete = false } = uses.get(String(keys[index])) ?? {};
    const expected = describe(lookups.map(toTreeLookup), isComplete);
    const actual = describe(record.lookups, record.isComplete);
    assert.equal(actual, expected, `${keys[index]} uses ${expected}, but its record says ${actual}`);
  }
  return true;
}
