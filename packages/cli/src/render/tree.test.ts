import assert from 'node:assert/strict';
import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { type RenderedMinion, toSlsName } from './sls.ts';
import { writePillarTree } from './tree.ts';

const options = { signal: new AbortController().signal };
const buildMinions = (...ids: string[]): RenderedMinion[] => ids.map((id) => ({ id, pillar: { motd: id } }));
const listFiles = (folder: string) => readdirSync(folder, { recursive: true }).sort();

test('file names are safe and unique, even if case is ignored', () => {
  const long = 'a'.repeat(64);
  const ids = ['web.1', 'web_1', 'Web.1', 'web*1', 'wéb.1', 'we\u0301b.1', long, `${long}a`, `${long}b`];
  const names = [...ids, toSlsName('Web.1').replaceAll('_', '.')].map(toSlsName);
  assert.equal(names[0], 'web_1');
  assert.equal(new Set(names).size, names.length);
  for (const name of names) assert.match(name, /^[a-z0-9_-]{1,129}$/u);
});

test('a second run removes stale files and abandoned drafts, and keeps unrelated files', async () => {
  await using dir = await tempDir('tree');
  mkdirSync(path.join(dir.path, '.git'));
  assert.equal(await writePillarTree(dir.path, buildMinions('a', 'b'), options), 2);
  writeFileSync(path.join(dir.path, 'README'), '');
  mkdirSync(path.join(dir.path, '.colonnade-render-killed', 'minions'), { recursive: true });
  const notes: string[] = [];
  await writePillarTree(dir.path, buildMinions('b', 'c'), { ...options, note: (text) => notes.push(text) });
  assert.deepEqual(notes, ['Removed 1 minion that only the previous tree had: a.sls.']);
  const tree = ['minions', 'minions/.rendered', 'minions/b.sls', 'minions/c.sls', 'top.sls'];
  assert.deepEqual(listFiles(dir.path), ['.git', 'README', ...tree]);
});

test("someone else's folder is refused, and so is a tree that was edited", async () => {
  await using dir = await tempDir('tree');
  writeFileSync(path.join(dir.path, 'top.sls'), 'base: {}');
  await assert.rejects(writePillarTree(dir.path, buildMinions('a'), options), /did not write/u);
  await assert.rejects(writePillarTree(path.join(dir.path, 'top.sls'), [], options), /cannot be written/u);
  assert.deepEqual(listFiles(dir.path), ['top.sls']);
  for (const [i, file] of ['top.sls', 'minions/a.sls', 'minions/new.sls'].entries()) {
    const out = path.join(dir.path, String(i));
    await writePillarTree(out, buildMinions('a'), options);
    appendFileSync(path.join(out, file), '# mine\n');
    await assert.rejects(
      writePillarTree(out, buildMinions('a'), options),
      new RegExp(`${file} was added or edited`, 'u'),
    );
    assert.match(readFileSync(path.join(out, file), 'utf8'), /# mine/u);
  }
});

test("an encrypted tree is replaced only by the same master's, even after git has changed its line endings", async () => {
  await using dir = await tempDir('tree');
  const optionsForMaster = (master: string) => ({
    ...options,
    secrets: { master, encrypt: async (text: string) => text },
  });
  await writePillarTree(dir.path, buildMinions('a'), options);
  await writePillarTree(dir.path, buildMinions('a'), optionsForMaster('east'));
  for (const name of ['top.sls', 'minions/a.sls', 'minions/.rendered']) {
    const file = path.join(dir.path, name);
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll('\n', '\r\n'));
  }
  const before = listFiles(dir.path);
  await assert.rejects(
    writePillarTree(dir.path, buildMinions('b'), options),
    /real secrets of east, .* stand-ins/u,
  );
  await assert.rejects(
    writePillarTree(dir.path, buildMinions('b'), optionsForMaster('west')),
    /secrets of east, .* those of west/u,
  );
  assert.deepEqual(listFiles(dir.path), before);
  assert.equal(await writePillarTree(dir.path, buildMinions('a', 'b'), optionsForMaster('east')), 2);
});

test('a failed or interrupted run leaves the previous tree, or no folder', async () => {
  await using dir = await tempDir('tree');
  const out = path.join(dir.path, 'pillar');
  const failing = [...buildMinions('b'), { id: 'c', pillar: { include: ['b'] } }];
  await assert.rejects(writePillarTree(out, failing, options), /c has a pillar named include/u);
  assert.ok(!existsSync(out));
  await writePillarTree(out, buildMinions('a'), options);
  const before = listFiles(out);
  await assert.rejects(writePillarTree(out, failing, options));
  await assert.rejects(writePillarTree(out, buildMinions('b'), { signal: AbortSignal.abort() }), {
    name: 'AbortError',
  });
  assert.deepEqual(listFiles(out), before);
});
