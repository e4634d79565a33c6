import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { createFolderState } from '@colonnade/keyring';
import { tempDir } from '@colonnade/test-support/temp';
import { makeApiToken } from '../test/support.ts';
import { openTokenRegistry, registerBootstrapToken, type TokenRegistry } from './api-tokens.ts';

const EXPIRY_MS = 1_700_000_000_000;

async function openRegistryWithAdmin(dir: string, tokenId: string): Promise<TokenRegistry> {
  const registry = await openTokenRegistry(createFolderState(dir));
  await registry.put({
    token_id: tokenId,
    sub: 'ann',
    rights: ['admin'],
    grant_key_hex: 'ab'.repeat(32),
    expires_at_ms: EXPIRY_MS,
    origin: 'api',
  });
  return registry;
}

test('a token counts as an admin only until it expires', async () => {
  await using dir = await tempDir('api-tokens');
  const registry = await openRegistryWithAdmin(dir.path, makeApiToken().id);
  assert.equal(await registry.hasAdmin(EXPIRY_MS - 1), true);
  assert.equal(await registry.hasAdmin(EXPIRY_MS), false);
});

test("a bootstrap token cannot take over another token's ID", async () => {
  await using dir = await tempDir('api-tokens');
  const { id, token } = makeApiToken();
  const registry = await openRegistryWithAdmin(dir.path, id);
  const file = path.join(dir.path, 'bootstrap-token');
  await writeFile(file, token, { mode: 0o600 });
  await assert.rejects(registerBootstrapToken(registry, file), {
    code: 'misconfigured',
    message: /same id/u,
  });
  assert.equal((await registry.find(id))?.sub, 'ann');
});
