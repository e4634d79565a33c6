import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '../../../../test/support/temp.ts';
import { registerFirstAdmin } from './bootstrap-token.ts';
import { retireBootstrapTokens } from './retired-token.ts';

test('a token that an admin deleted before the retirement stays deleted, also without any admin', async () => {
  await using dir = await tempDir('retired');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.db') });
  const file = path.join(dir.path, 'token');
  await writeFile(file, `col_deleted0_${'a'.repeat(43)}`, { mode: 0o600 });
  const twoProcesses = [retireBootstrapTokens(store), retireBootstrapTokens(store)];
  assert.deepEqual(await Promise.all(twoProcesses), [[], []]);
  await registerFirstAdmin({ store, file, events: { bootstrapped() {} } });
  assert.equal(await store.getToken('deleted0'), undefined);
});
