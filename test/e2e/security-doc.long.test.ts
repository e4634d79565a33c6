import assert from 'node:assert/strict';
import { glob, readFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';

const checkout = path.join(import.meta.dirname, '..', '..');
const text = await readFile(path.join(checkout, 'docs', 'reference', 'compromise.md'), 'utf8');

const tableRows = text
  .split('\n')
  .filter((line) => line.startsWith('| '))
  .map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );

const testFiles = await Array.fromAsync(
  glob('{services,packages,test}/**/*.test.ts', {
    cwd: checkout,
    exclude: (name) => name === 'node_modules',
  }),
);

test('every stolen part lists the tests that check what it reaches', () => {
  const rows = tableRows.filter(([, impact = '']) => !/^(?:-+|what the attacker gets)$/u.test(impact));
  assert.ok(rows.length > 30, String(rows.length));
  for (const [asset, ...cells] of rows) {
    assert.equal(cells.length, 3, asset);
    assert.match(cells[2] ?? '', /\.test\.ts`/u, asset);
  }
});

test('every test of a stolen part is listed', () => {
  const stolen = testFiles.map((file) => path.basename(file)).filter((name) => name.startsWith('stolen-'));
  assert.ok(stolen.length >= 5, String(stolen.length));
  for (const name of stolen) assert.ok(text.includes(name), name);
});
