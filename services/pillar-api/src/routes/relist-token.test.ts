import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DAY_MS } from '@colonnade/contracts';
import { type EstateStore, openSqliteStore, snapshotStore } from '@colonnade/estate-store';
import { writeTick } from '@colonnade/test-support/estate-store/harness';
import { tempDir } from '@colonnade/test-support/temp';
import { readClock } from '../minions/states/record.ts';
import { mayHaveBeenForgotten } from './relist-token.ts';

const daysAgo = (days: number) => Date.now() - days * DAY_MS;

async function isForgotten(store: EstateStore, id: string, issuedAtMs: number): Promise<boolean> {
  const master = await store.getMaster(id);
  assert.ok(master);
  return await mayHaveBeenForgotten(store, master, issuedAtMs);
}

async function report(store: EstateStore, master: string, nowMs: number, lockout?: 'refused') {
  const status = { master, host: 'salt', summary: { causes: [], failures: [] }, lockout };
  await store.recordMinionEvidence({ clock: await readClock(store), nowMs, status });
}

test('only a token that is newer than the backup counts as forgotten, and only until its master is heard', async () => {
  await using dir = await tempDir('relist-token');
  const path = `${dir.path}/estate.db`;
  await using live = await openSqliteStore({ path });
  for (const [id, tokenIds] of Object.entries({ east: ['e'], no_engine: ['n'], cut_off: [] })) {
    const record = { id, envs: [], tokenIds, onUnknownMinion: 'register' } as const;
    await writeTick(live, { kind: 'master.put', expect: 'absent', record });
  }
  await report(live, 'east', daysAgo(3));
  assert.equal(await isForgotten(live, 'east', daysAgo(2)), false);

  await snapshotStore({ kind: 'sqlite', path }, `${dir.path}/backup.db`);
  await using restored = await openSqliteStore({ path: `${dir.path}/backup.db` });
  await report(restored, 'east', Date.now(), 'refused');
  assert.equal(await isForgotten(restored, 'east', daysAgo(2)), true);
  assert.equal(await isForgotten(restored, 'east', daysAgo(3) - 30_000), true, 'clocks differ');
  assert.equal(await isForgotten(restored, 'east', daysAgo(4)), false, 'an earlier restore forgot it');
  assert.equal(await isForgotten(restored, 'cut_off', daysAgo(2)), false);
  assert.equal(await isForgotten(restored, 'no_engine', daysAgo(2)), true);

  await report(restored, 'east', Date.now());
  assert.equal(await isForgotten(restored, 'east', daysAgo(2)), false);
  const credentials = [{ master: 'no_engine', id: 'n', kind: 'token', usedAtMs: Date.now() }] as const;
  await restored.recordMinionEvidence({ clock: await readClock(restored), nowMs: Date.now(), credentials });
  assert.equal(await isForgotten(restored, 'no_engine', daysAgo(2)), false);
});
