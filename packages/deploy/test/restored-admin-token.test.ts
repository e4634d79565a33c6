import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import { renewReplacedAdminToken } from '../src/backup/admin-token.ts';
import { ESTATE_FILE } from '../src/backup/manifest.ts';
import type { Installation } from '../src/installation.ts';
import { openSecrets } from '../src/secrets.ts';

test("a restore replaces the folder's admin token only if the backup has revoked it", async () => {
  await using dir = await tempDir('admin-token');
  {
    await using store = await openSqliteStore({ path: path.join(dir.path, ESTATE_FILE) });
    const fields = { sub: 'bootstrap-admin', roles: [], scopedRoles: [], createdAtMs: 1 };
    const mutations = Object.entries({ replaced: '', current0: 'ab' }).map(([id, hash]) => ({
      kind: 'token.put' as const,
      expect: 'absent' as const,
      record: { ...fields, id, hash, expiresAtMs: undefined, lastUsedAtMs: undefined },
    }));
    await store.write({ mutations, events: [], by: 'test', atMs: 1 });
  }
  const secrets = openSecrets(path.join(dir.path, 'secrets'), true);
  const site = { config: {}, secrets, print() {} } as unknown as Installation;
  for (const id of ['replaced', 'current0', 'newer000']) {
    const token = `col_${id}_${'a'.repeat(43)}`;
    secrets.put('admin-token', token);
    await renewReplacedAdminToken(site, dir.path);
    assert.equal(secrets.find('admin-token') === token, id !== 'replaced', id);
    assert.ok(secrets.has('admin-token'));
  }

  const token = secrets.find('admin-token');
  await writeFile(path.join(dir.path, ESTATE_FILE), 'not a database');
  await renewReplacedAdminToken(site, dir.path);
  assert.equal(secrets.find('admin-token'), token);
});
