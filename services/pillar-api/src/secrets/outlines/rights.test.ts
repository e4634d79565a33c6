import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline, permissionsOf, type ScopedRole } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import type { Principal } from '../../auth/authenticate.ts';
import { requireOutlineRights, requireRelocationRights, requireRestoreRights } from './rights.ts';

const place = { tgtType: 'collection', tgtId: 'db', pillarenv: 'collection_id:db', name: 'app' } as const;
const FORBIDDEN = { code: 'forbidden' };
const stored = (value: Value, hidden = false) => joinOutline({ $enc: null }, { value, hidden });

/** An editor of the whole estate, who reads the secrets of these scopes. */
function editor(...scopes: Omit<ScopedRole, 'role'>[]): Principal {
  const scoped = scopes.map((scope) => ({ role: 'secret-reader', ...scope }));
  const tree = { getBranch: async () => [], listCollections: async () => [] };
  const access = { whole: permissionsOf(['editor']), scoped, checks: { count: 0 }, tree };
  return { access } as unknown as Principal;
}

test('a secret reference needs its target in every scope, to write it and to move it', async () => {
  const value = { '!secret-text': `\${shared/db}@\${colonnade:host}` };
  const write = (by: Principal) =>
    requireOutlineRights(by, place, { before: undefined, after: { value, hidden: false } });
  const move = (by: Principal) => requireRelocationRights(by, { ...place, value: stored(value) });
  for (const act of [write, move]) {
    await act(editor({ name_prefixes: ['shared/'] }));
    for (const scope of [
      { collections: ['db'] },
      { name_prefixes: ['app'] },
      { name_prefixes: ['shared/'], collections: ['db'] },
      { name_prefixes: ['shared/'], tgt_types: ['root' as const] },
    ])
      await assert.rejects(act(editor(scope)), FORBIDDEN);
  }
});

test('a restore unhides a pillar only for a reader of its secrets', async () => {
  const now = { ...place, value: stored(1n, true) };
  await requireRestoreRights(editor(), now, stored(2n, true));
  for (const earlier of [2n, stored(2n)]) {
    await assert.rejects(requireRestoreRights(editor(), now, earlier), FORBIDDEN);
    await requireRestoreRights(editor({ collections: ['db'] }), now, earlier);
  }
});
