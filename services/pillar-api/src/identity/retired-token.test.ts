import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import { type AuthenticationDeps, authenticate } from '../auth/authenticate.ts';
import { registerFirstAdmin } from './bootstrap-token.ts';
import { retireBootstrapTokens } from './retired-token.ts';

test('a token that an admin deleted before the retirement stays deleted, even when no admin is left', async () => {
  await using dir = await tempDir('retired');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.db') });
  const file = path.join(dir.path, 'token');
  await writeFile(file, `col_deleted0_${'a'.repeat(43)}`, { mode: 0o600 });
  const twoProcesses = [retireBootstrapTokens(store), retireBootstrapTokens(store)];
  assert.deepEqual(await Promise.all(twoProcesses), [[], []]);
  await registerFirstAdmin({ store, file, telemetry: { bootstrapped() {} } });
  assert.equal(await store.getToken('deleted0'), undefined);
});

test('a bootstrap token that another process has registered is refused after the retirement', async () => {
  await using dir = await tempDir('retired');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.db') });
  const file = path.join(dir.path, 'token');
  const token = `col_revived0_${'a'.repeat(43)}`;
  await writeFile(file, token, { mode: 0o600 });
  await registerFirstAdmin({ store, file, telemetry: { bootstrapped() {} } });
  const workloads = { authenticate: async () => undefined } as unknown as AuthenticationDeps['workloads'];
  const authenticateToken = (isBootstrapRetired: boolean) =>
    authenticate(
      { store, oidc: undefined, workloads, recordUse() {}, isBootstrapRetired },
      { authorization: `Bearer ${token}` },
      Date.now(),
    );
  assert.equal((await authenticateToken(false)).tokenId, 'revived0');
  await assert.rejects(authenticateToken(true), { code: 'unauthorized' });
});
