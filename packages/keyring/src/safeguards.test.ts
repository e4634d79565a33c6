import assert from 'node:assert/strict';
import { createSecretKey, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { KEY_USES_PER_COUNTER_BYTE, openKeyring } from './keyring.ts';
import { createFolderState } from './state/folder.ts';
import { toRootKey } from './versions.ts';

const PREPUBLISH_MS = 1000;
const UNDO_MS = 60_000;
const root = toRootKey(createSecretKey(randomBytes(32)));

async function createFixture() {
  const dir = await tempDir('safeguards');
  const clock = { ms: 1_700_000_000_000 };
  const state = createFolderState(dir.path);
  const open = () =>
    openKeyring({ state, name: 'pillars', root, prepublishMs: PREPUBLISH_MS, nowMs: () => clock.ms });
  return { clock, state, open, ring: await open(), [Symbol.asyncDispose]: () => dir[Symbol.asyncDispose]() };
}

test('a replica that has missed the undoing of a destruction does not erase the version', async () => {
  await using fixture = await createFixture();
  const { ring, clock } = fixture;
  await ring.rotate();
  clock.ms += PREPUBLISH_MS;
  await ring.setMinVersion(2);
  await ring.destroy(1, UNDO_MS);
  const staleReplica = await fixture.open();
  await ring.undestroy(1);
  clock.ms += UNDO_MS;
  await assert.rejects(staleReplica.eraseDue(), { code: 'conflict', message: /not due to be erased/u });
  await ring.setMinVersion(1);
  assert.equal((await fixture.open()).find('pillars-v1')?.kid, 'pillars-v1');
});

test('encryptions that cannot be counted are refused, and leave no allowance behind', async (t) => {
  await using fixture = await createFixture();
  const { ring, state } = fixture;
  t.mock.method(state, 'addToCounter', () => Promise.reject(new Error('the disk is full')), { times: 1 });
  await assert.rejects(ring.prepare(1), /the disk is full/u);
  await ring.prepare(1);
  assert.equal(ring.versions()[0]?.encryptions, KEY_USES_PER_COUNTER_BYTE);
});
