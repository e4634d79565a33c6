import assert from 'node:assert/strict';
import { createSecretKey, randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { folderState, openKeyring, toRootKey } from '@colonnade/keyring';
import { keepCopies } from '@colonnade/service-kit/restart';
import { z } from 'zod';
import { tempDir } from '../../../../test/support/temp.ts';
import { listStateFiles } from './needed-files.ts';

const makeRoot = () => toRootKey(createSecretKey(randomBytes(32)));

test('routine changes to the state are not losses, but a regenerated key and a deleted CA are', async () => {
  await using dir = await tempDir('needed');
  const [state, root] = [folderState(dir.path), makeRoot()];
  const list = keepCopies(() => listStateFiles(dir.path, root));
  const faults = () => list().flatMap((file) => file.findFault() ?? []);
  const add = (name: string) => {
    state.open(path.dirname(name));
    return state.create(name, z.object({}), {});
  };
  const options = { state, root, name: 'pillars', prepublishMs: 0, nowMs: () => 1 };
  const keyring = await openKeyring(options);
  await keyring.rotate();
  const passing = ['readers/a.json', 'authorities/web.000001.json'];
  await Promise.all(passing.map(add));
  assert.deepEqual(faults(), []);

  await keyring.setMinVersion(2);
  await keyring.destroy(1, 0);
  await keyring.eraseDue();
  await openKeyring({ ...options, root: makeRoot(), oldRoot: root });
  await add('authorities/web.000002.json');
  await Promise.all(passing.map(state.remove));
  assert.deepEqual(faults(), []);

  await state.remove('authorities/web.000002.json');
  rmSync(state.place('keyring/pillars'), { recursive: true });
  await openKeyring({ ...options, nowMs: () => 2 });
  assert.deepEqual(faults().sort(), ['holds a different key', 'is missing', 'is missing']);
});
