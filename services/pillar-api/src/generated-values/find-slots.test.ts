import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { joinOutline, minionTarget, type Outline } from '@colonnade/contracts';
import { openSqliteStore, type PillarAddress } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import type { Value } from '@colonnade/value';
import { GENERATED_PILLAR_PREFIX } from '@colonnade/value/outline';
import { findMinionSlots } from './find-slots.ts';

type Entry = Outline & { address: PillarAddress };

const ID = 'a'.repeat(12);
const LOOKUP = 'colonnade_secret/db';
const RECIPE = { '!generate': { type: 'password', per: 'minion', state: { id: ID } } };
const SEALED = { '!sealed': 'b'.repeat(12) };
const inBase = (name: string, value: Value, hidden = true): Entry => ({
  address: { tgtType: 'root', tgtId: 'root', pillarenv: 'base', name },
  value,
  hidden,
});
const inMinion = (name: string, value: Value): Entry => ({
  address: { ...minionTarget('web', 'm'), name },
  value,
  hidden: true,
});
const STORED = { ...inMinion(GENERATED_PILLAR_PREFIX + ID, SEALED), generated: true };

async function hasSlot(...entries: Entry[]): Promise<boolean> {
  await using dir = await tempDir('slots');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') });
  await store.write({
    by: 'ann',
    atMs: 0,
    events: [],
    mutations: [
      {
        kind: 'master.put',
        expect: 'absent',
        record: { id: 'm', envs: ['stage'], tokenIds: [], onUnknownMinion: 'refuse' },
      },
      {
        kind: 'minion.put',
        expect: 'absent',
        record: { master: 'm', id: 'web', collections: [], registeredBy: 'ann' },
      },
      ...entries.map(({ address, ...outline }, index) => {
        const value = joinOutline({ $enc: { kid: 'k', ct_b64: 'x' } }, outline);
        const record = { pid: `p${index}`, ...address, value, isSecret: true };
        return { kind: 'pillar.create', record } as const;
      }),
    ],
  });
  return (await Array.fromAsync(findMinionSlots(store, [{ master: 'm', id: 'web' }]))).flat().length > 0;
}

test("a host's value is renewed if a lookup can get it, also through a reference, unless it is overridden", async () => {
  const reference = inBase('colonnade_secret/url', { '!secret-ref': 'db' });
  for (const name of [LOOKUP, `${LOOKUP};env=stage`, 'db']) {
    assert.equal(await hasSlot(inBase(name, SEALED), inMinion(name, RECIPE), reference, STORED), true, name);
    assert.equal(await hasSlot(inBase(name, RECIPE), inMinion(name, SEALED), reference, STORED), false, name);
  }
});

test("a lookup's value is generated ahead of its first lookup only if the host's pillar refers to it", async () => {
  const recipe = inBase(LOOKUP, RECIPE);
  assert.equal(await hasSlot(recipe), false);
  assert.equal(await hasSlot(inBase('db', RECIPE), inBase(LOOKUP, { '!secret-ref': 'db' })), false);
  assert.equal(await hasSlot(recipe, inBase('app', { '!secret-ref': LOOKUP }, false)), true);
});
