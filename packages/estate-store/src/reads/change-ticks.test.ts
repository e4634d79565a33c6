import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ChangeKey } from '../records/bookkeeping.ts';
import type { RowStore } from '../records/rows.ts';
import { loadMinionChangeTickLookup } from './change-ticks.ts';

test('the older changes are read only for a minion that none of the newest can have reached', async () => {
  // Each tick registers one minion, newest first.
  const changes = Array.from({ length: 1000 }, (_, age) => ({
    tick: 1000 - age,
    key: `minion:m/${1000 - age}` as ChangeKey,
  }));
  let rowCount = 0;
  const readLastChanges: RowStore['readLastChanges'] = (_upTo, limit) => {
    rowCount += Math.min(limit, changes.length);
    return { changes: changes.slice(0, limit), floor: 0 };
  };
  const rows = { readLastChanges, getAll: () => new Map() } as unknown as RowStore;
  const findTicks = async (...ids: string[]) => {
    const compiles = ids.map((id) => ({ master: 'm', id, clock: 1000 }));
    const findTick = await loadMinionChangeTickLookup(rows, compiles);
    return compiles.map((compile) => findTick(compile, compile.clock));
  };
  assert.deepEqual(await findTicks('999', '990'), [999, 990]);
  assert.ok(rowCount < 100, String(rowCount));
  assert.deepEqual(await findTicks('999', '7'), [999, 7]);
});
