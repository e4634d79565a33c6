import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import { type ApiClient, createApiClient } from '@colonnade/embedded';
import { enrollMaster, provisionSharedFiles } from '@colonnade/test-support/shared-files';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain } from '@colonnade/value';

const MAC = '0'.repeat(64);
const PIECE = Buffer.alloc(LIMITS.sharedFilePieceBytes + 16, 1).toString('base64');
let world: TestStack;
let east: ApiClient;
let west: ApiClient;

const post = async (api: ApiClient, url: string, body: object) =>
  (await api.call('POST', `/shared-files${url}`, fromPlain(body))).value as { id: string; key: string };
const begin = (name: string, overrides = {}) =>
  post(east, '', {
    source: 'a',
    target: 'b',
    target_master: 'west',
    name,
    size: LIMITS.sharedFilePieceBytes,
    ttl_s: 600,
    signed_at_ms: Date.now(),
    fingerprint: String(Date.now()).padStart(64, '0'),
    ...overrides,
  });
const put = (id: string, index = 0, overrides = {}) =>
  east.call('PUT', `/shared-files/${id}/pieces/${index}`, { source: 'a', data: PIECE, ...overrides });
const open = (name: string, api = west, target = 'b') =>
  post(api, '/open', { source: 'a', source_master: 'east', target, name });
async function share(name: string, overrides = {}) {
  const upload = await begin(name, overrides);
  await put(upload.id);
  await post(east, `/${upload.id}/finish`, { source: 'a', mac: MAC });
  return upload;
}

async function addMaster(id: string): Promise<ApiClient> {
  await world.addMaster(id);
  for (const minion of ['a', 'b']) await createEstateWriter(world.api).minion(id, minion, []);
  return createApiClient(world.stack.api.url, await enrollMaster(world, id));
}

before(async () => {
  world = await startTestStack({ env: { KMS_KEY_PREPUBLISH_S: '1' } });
  east = await addMaster('east');
  west = await addMaster('west');
  await assert.rejects(begin('early'), /SHARED_FILES_MAX_MIB/);
  await provisionSharedFiles(world, 2);
});
after(() => world[Symbol.asyncDispose]());

test('only the master of the target gets a file, and only for the target', async () => {
  const { id, key } = await share('one');
  assert.equal((await open('one')).key, key);
  const url = `/shared-files/${id}/pieces/0?source=a&source_master=east&target=b&name=one`;
  assert.deepEqual(Object.values((await west.call('GET', url)).value ?? {}), [PIECE]);
  await assert.rejects(east.call('GET', url), { code: 'not_found' });
  await assert.rejects(open('one', east), { code: 'not_found' });
  await assert.rejects(open('one', west, 'a'), { code: 'not_found' });
  await assert.rejects(begin('one', { target: 'nobody' }), /no such minion/);
  await assert.rejects(put(id), /no such upload/);
});

test('a file is replaced only by a complete, newer one, which frees its space', async () => {
  const earlier = Date.now();
  for (let version = 0; version < 8; version++) await share('one');
  const { id: storedId } = await open('one');
  const { id } = await begin('one');
  await assert.rejects(put(id, 0, { data: PIECE.slice(4) }), /does not match/);
  await assert.rejects(put(id, 1), /does not match/);
  await assert.rejects(put(id, 0, { source: 'b' }), /no such upload/);
  await assert.rejects(post(east, `/${id}/finish`, { source: 'a', mac: MAC }), /truncated/);
  await assert.rejects(begin('one', { signed_at_ms: earlier }), /replayed/);
  await assert.rejects(begin('new', { signed_at_ms: earlier - LIMITS.sharedFileSignatureMs }), /expired/);
  assert.equal((await open('one')).id, storedId);
});

test('an unchanged file is uploaded again after a rotation, and then outlives the old key', async () => {
  const same = { fingerprint: MAC };
  await share('one', same);
  assert.equal((await begin('one', same)).key, undefined);
  await world.api.call('POST', '/keys/pillars/rotate');
  await waitFor('a new upload', async () => (await begin('one', same)).key !== undefined);
  await open('one');
  await world.api.call('POST', '/keys/pillars/min-version', { version: 2n });
  await world.api.call('POST', '/keys/pillars/destroy', { version: 1n });
  await assert.rejects(open('one'), /send it again from its source/);
  const { key } = await share('one', same);
  assert.equal((await open('one')).key, key);
});

test('across a NATS restart, one file stays and another expires', async () => {
  await share('brief', { ttl_s: 5 });
  await world.stack.nats.restart();
  await waitFor('the lasting file', () => open('one').catch(() => false));
  await waitFor('the end of the other', () =>
    open('brief').then(
      () => false,
      ({ code }) => code === 'not_found',
    ),
  );
});

test('the quota applies to concurrent uploads, and a full stream drops nothing', async () => {
  const size = LIMITS.sharedFileBytes;
  await assert.rejects(begin('huge', { size: size + 1 }), /size: must be/);
  const attempts = await Promise.allSettled(['x', 'y', 'z'].map((name) => begin(name, { size })));
  const [id = '', ...otherIds] = attempts.flatMap((attempt) =>
    attempt.status === 'fulfilled' ? attempt.value.id : [],
  );
  assert.deepEqual(otherIds, []);
  await assert.rejects(async () => {
    for (let index = 0; index < 8; index++) await put(id, index);
  }, /no space/);
  await open('one');
});
