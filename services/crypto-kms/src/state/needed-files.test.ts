import assert from 'node:assert/strict';
import { createSecretKey, randomBytes } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { BOOTSTRAP_SUB, int } from '@colonnade/contracts';
import { openKeyring, toRootKey } from '@colonnade/keyring';
import { trackInMemoryFileCopies } from '@colonnade/service-kit/restart';
import { tempDir } from '@colonnade/test-support/temp';
import { z } from 'zod';
import { openTokenRegistry } from '../api-tokens.ts';
import { openFolderUsedGrantTracker } from '../spent-tokens.ts';
import { listKeyFiles, openStateFolderWithCopies } from './needed-files.ts';

const makeRoot = () => toRootKey(createSecretKey(randomBytes(32)));

test('routine changes to the state are not losses, but a regenerated key and a deleted CA are', async () => {
  await using dir = await tempDir('needed');
  const root = makeRoot();
  const { state, listFiles } = openStateFolderWithCopies(dir.path, root);
  const listProblems = () => listFiles().flatMap((file) => file.findProblem() ?? []);
  const add = (name: string) => {
    state.open(path.dirname(name));
    return state.create(name, z.object({}), {});
  };
  const options = { state, root, name: 'pillars', prepublishMs: 0, nowMs: () => 1 };
  const keyring = await openKeyring(options);
  await keyring.rotate();
  const transientFiles = ['readers/a.json', 'authorities/web.000001.json'];
  await Promise.all(transientFiles.map(add));
  assert.deepEqual(listProblems(), []);

  await keyring.setMinVersion(2);
  await keyring.destroy(1, 0);
  await keyring.eraseDue();
  await openKeyring({ ...options, root: makeRoot(), oldRoot: root });
  await add('authorities/web.000002.json');
  await Promise.all(transientFiles.map(state.remove));
  assert.deepEqual(listProblems(), []);

  await state.remove('authorities/web.000002.json');
  rmSync(state.locate('keyring/pillars'), { recursive: true });
  await openKeyring({ ...options, nowMs: () => 2 });
  assert.deepEqual(listProblems().sort(), ['holds a different key', 'is missing', 'is missing']);
});

test('a folder that is written back has the changes made since the last check', async () => {
  await using dir = await tempDir('needed');
  const { state, listFiles } = openStateFolderWithCopies(dir.path, makeRoot());
  const findLost = () => listFiles().filter((file) => file.findProblem() !== undefined);
  const zEntry = z.object({ deleted: z.boolean().optional() });
  const groups = ['readers', 'revoked', 'sign-ins'];
  for (const group of groups) state.open(group);
  for (const name of ['ann', 'bootstrap']) await state.create(`readers/${name}.json`, zEntry, {});
  assert.deepEqual(findLost(), []);

  await state.remove('readers/ann.json');
  await state.replace('readers/bootstrap.json', zEntry, { deleted: true });
  await state.create('revoked/stolen', zEntry, {});
  await state.create('sign-ins/passing.json', zEntry, {});
  rmSync(dir.path, { recursive: true });
  for (const file of findLost()) await file.writeBack();
  for (const group of groups) state.open(group);
  assert.deepEqual(groups.map(state.list), [['bootstrap.json'], ['stolen'], []]);
  assert.deepEqual(await state.read('readers/bootstrap.json', zEntry), { deleted: true });
});

test('a configured KEK file is needed even if there is a keyring', async () => {
  await using dir = await tempDir('needed');
  const kekFile = path.join(dir.path, 'kek');
  const rootKeyFile = path.join(dir.path, 'root');
  for (const file of [kekFile, rootKeyFile]) writeFileSync(file, randomBytes(32), { mode: 0o600 });
  const list = trackInMemoryFileCopies(() => listKeyFiles({ kekFile, rootKeyFile, kid: 'k' }));
  const listProblems = () => list().flatMap((file) => file.findProblem() ?? []);
  assert.deepEqual(listProblems(), []);
  rmSync(kekFile);
  assert.deepEqual(listProblems(), ['is missing']);
});

test('a key file may be saved in another encoding, but not with another key', async () => {
  await using dir = await tempDir('needed');
  const kekFile = path.join(dir.path, 'kek');
  const save = (content: Buffer) => writeFileSync(kekFile, content, { mode: 0o600 });
  const key = randomBytes(32);
  save(Buffer.from(`\ufeff${key.toString('base64')}\r\n`, 'utf16le'));
  const list = trackInMemoryFileCopies(() => listKeyFiles({ kekFile, rootKeyFile: undefined, kid: 'k' }));
  const listProblems = () => list().flatMap((file) => file.findProblem() ?? []);
  assert.deepEqual(listProblems(), []);
  save(key);
  assert.deepEqual(listProblems(), []);
  save(randomBytes(32));
  assert.equal(listProblems().length, 1);
});

test('folders that were empty are written back too', async () => {
  await using dir = await tempDir('needed');
  const { state, listFiles } = openStateFolderWithCopies(dir.path, makeRoot());
  state.open('revoked');
  const grants = openFolderUsedGrantTracker(dir.path);
  rmSync(dir.path, { recursive: true });
  for (const file of listFiles()) if (file.findProblem() !== undefined) await file.writeBack();
  assert.equal(await state.has('revoked/any'), false);
  assert.equal(await grants.use('kid', 'jti'), true);
});

test('a single lost entry is reported, unlike one that another replica has removed', async () => {
  await using dir = await tempDir('needed');
  const { state, listFiles } = openStateFolderWithCopies(dir.path, makeRoot());
  const replica = openStateFolderWithCopies(dir.path, makeRoot()).state;
  const findLost = () => listFiles().filter((file) => file.findProblem() !== undefined);
  const lost = [
    'service-collections/shop.1.json',
    'enrolled-services/web.json',
    'host-keys/web.json',
    'readers/ann.json',
    'revoked/stolen',
    'service-keys/web.json',
    'team-roles/cy.json',
  ];
  const removed = [
    'enrolled-services/retired.json',
    'host-keys/retired.json',
    'readers/bob.json',
    'revoked/expired',
    'service-keys/retired.json',
    'team-roles/di.json',
  ];
  for (const name of [...lost, ...removed, 'revoked/retired']) {
    state.open(path.dirname(name));
    await state.create(name, z.object({ until_s: int() }), {
      until_s: name.endsWith('expired') ? 1 : 2 ** 40,
    });
  }
  for (const name of removed) await replica.remove(name);
  for (const name of lost) rmSync(state.locate(name));
  assert.deepEqual(
    findLost().map((file) => file.path),
    lost.map(state.locate),
  );
  for (const file of findLost()) await file.writeBack();
  assert.deepEqual(findLost(), []);
  assert.deepEqual(state.list('readers'), ['ann.json']);
});

async function registerToken(dir: string, origin: 'api' | 'bootstrap') {
  const { state, listFiles } = openStateFolderWithCopies(dir, makeRoot());
  const registry = await openTokenRegistry(state);
  const token = {
    token_id: 'abcdefgh',
    sub: origin === 'api' ? 'ann' : BOOTSTRAP_SUB,
    rights: ['admin' as const],
    grant_key_hex: 'a'.repeat(64),
    expires_at_ms: null,
    origin,
  };
  await registry.put(token);
  const writeBack = async () => {
    for (const file of listFiles()) if (file.findProblem() !== undefined) await file.writeBack();
  };
  return { registry, token, writeBack };
}

test('a retired bootstrap token stays retired after the folder is written back', async () => {
  await using dir = await tempDir('needed');
  const { registry, token, writeBack } = await registerToken(dir.path, 'bootstrap');
  await registry.retireBootstrap();
  rmSync(dir.path, { recursive: true });
  await writeBack();
  await assert.rejects(registry.put(token, true), { code: 'conflict' });
});

test('a token that is deleted while its file is lost is not written back', async () => {
  await using dir = await tempDir('needed');
  const { registry, token, writeBack } = await registerToken(dir.path, 'api');
  rmSync(path.join(dir.path, `readers/${token.token_id}.json`));
  await registry.remove(token.token_id);
  await writeBack();
  assert.equal(await registry.find(token.token_id), undefined);
});
