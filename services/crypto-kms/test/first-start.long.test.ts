import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { tempDir } from '@colonnade/test-support/temp';

const run = promisify(execFile);

test('processes that start together on an empty folder agree on one key', async () => {
  await using root = await tempDir('first-start');
  const stateDir = path.join(root.path, 'state');
  const [identity, mac, state] = ['../src/master-tokens.ts', '../src/mac-key.ts', '@colonnade/keyring'].map(
    (name) => JSON.stringify(import.meta.resolve(name)),
  );
  const code = `
    const [{ loadIdentityKeys }, { loadMac }, { createFolderState }] = await Promise.all([import(${identity}), import(${mac}), import(${state})]);
    const dir = createFolderState(${JSON.stringify(stateDir)});
    dir.open('.');
    console.log((await loadIdentityKeys(dir)).active.kid, (await loadMac(dir))('00'));`;
  const starts = Array.from({ length: 5 }, () => run(process.execPath, ['--input-type=module', '-e', code]));
  const lines = new Set((await Promise.all(starts)).map(({ stdout }) => stdout));
  assert.equal(lines.size, 1, [...lines].join());
  assert.match([...lines][0] as string, /^[\w-]{43} [0-9a-f]{64}\n$/u);
  assert.deepEqual((await readdir(stateDir)).sort(), ['identity-key.json', 'mac-key.json']);
});
