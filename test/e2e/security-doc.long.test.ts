import assert from 'node:assert/strict';
import { glob, readFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';

const checkout = path.join(import.meta.dirname, '..', '..');
const readPage = (page: string) => readFile(path.join(checkout, 'docs', page), 'utf8');
const text = await readPage('contributing/compromise-tests.md');

/** Returns the cells of every table's rows, without headers and links. */
const listRows = (page: string) =>
  page
    .replaceAll(/\[([^\]]*)\]\([^)]*\)/gu, '$1')
    .split('\n')
    .filter((line) => /^\| (?!---|(?:compromised|nkey) \|)/u.test(line))
    .map((line) => line.slice(2, -2).split(' | '));

const testFiles = await Array.fromAsync(
  glob('{services,packages,test}/**/*.test.ts', {
    cwd: checkout,
    exclude: (name) => name === 'node_modules',
  }),
);

test('every stolen part lists the tests that check what it reaches', async () => {
  const parts = listRows(await readPage('reference/compromise.md')).map(([part]) => part);
  assert.ok(parts.length > 30, String(parts.length));
  const tested = listRows(text).filter(([, tests = '']) => tests.includes('.test.ts`'));
  assert.deepEqual(
    tested.map(([part]) => part),
    parts,
  );
});

test('every test of a stolen part is listed', () => {
  const stolen = testFiles.map((file) => path.basename(file)).filter((name) => name.startsWith('stolen-'));
  assert.ok(stolen.length >= 5, String(stolen.length));
  for (const name of stolen) assert.ok(text.includes(name), name);
});
