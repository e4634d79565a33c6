import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import { type EstateLookup, planMerge } from '../plan.ts';
import { createCollectionTree } from '../tree.ts';
import { countExcessMemberships } from './membership-limit.ts';

const IDS = Array.from({ length: LIMITS.collectionsPerMinion }, (_, i) => `c${i}`);
const RULE = JSON.stringify({ field: 'hostname', op: 'eq', value: 'full' });

function plan(hostname: string, last = 'last') {
  const tree = createCollectionTree(
    [...IDS, last].map((id) => ({ id, name: id, parentId: undefined, owner: 'ann', rule: RULE, tick: 1 })),
  );
  const view = {
    master: () => ({ tokenIds: [], envs: [] }),
    minion: () => ({ master: 'm', id: 'web', collections: IDS }),
    inventory: () => ({ facts: { hostname } }),
    tree: () => tree,
    scope: () => [],
  } as unknown as EstateLookup;
  return planMerge(view, { master: 'm', minionId: 'web', pillarenv: 'auto', tokenId: undefined }, 'entitled');
}

test('a pillar fails if it would lack a collection whose rule matches, but not at the limit', () => {
  assert.throws(() => plan('full'), { reason: 'too_many_collections', message: /no room for last\./u });
  assert.equal(plan('other').kind, 'merged');
});

test("a full minion may lose the stops of its master's export", () => {
  assert.equal(plan('full', 'm.stop.web').kind, 'merged');
  assert.throws(() => plan('full', 'other.stop.web'), { reason: 'too_many_collections' });
  assert.equal(countExcessMemberships('m', IDS, ['m.stop.web']), 0);
  assert.equal(countExcessMemberships('m', IDS.slice(1), ['m.stop.web', 'web']), 1);
});
