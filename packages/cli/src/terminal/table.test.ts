import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTable } from './table.ts';

test('a narrow table truncates long values first, then drops the pid, and truncates names last', () => {
  const row = { PID: 'p'.repeat(36), NAME: 'n'.repeat(30), VALUE: 'v'.repeat(200) };
  const columns = Object.entries(row).map(([title, text]) => ({ title, format: () => text }));
  const renderRow = (width?: number) => createTable(columns, { width, bold: String }).render([row])[1] ?? '';
  assert.match(renderRow(), /^p{36} {2}n{30} {2}v{200}$/u);
  assert.match(renderRow(100), /^p{36} {2}n{30} {2}v{29}…$/u);
  assert.match(renderRow(80), /^n{30} {2}v{47}…$/u);
  assert.match(renderRow(40), /^n{30} {2}v{7}…$/u);
  assert.match(renderRow(30), /^n{19}… {2}v{7}…$/u);
});

test('a narrow table keeps a final command or reason whole', () => {
  for (const title of ['COMMAND', 'REASON']) {
    const row = { NAME: 'n'.repeat(30), VALUE: 'v'.repeat(200), [title]: 'c'.repeat(90) };
    const columns = Object.entries(row).map(([title, text]) => ({ title, format: () => text }));
    const [, line = ''] = createTable(columns, { width: 100, bold: String }).render([row]);
    assert.match(line, /^n{30} {2}v+… {2}c{90}$/u);
  }
});

test('a terminal shows a time to the second and never truncates it, and a pipe gets all of it', () => {
  for (const title of ['TIME', 'AT']) {
    const row = { [title]: '2026-12-30T02:07:24.925612Z', NAME: 'n'.repeat(30), VALUE: 'v'.repeat(200) };
    const columns = Object.entries(row).map(([title, text]) => ({ title, format: () => text }));
    const renderRow = (width?: number) =>
      createTable(columns, { width, bold: String }).render([row])[1] ?? '';
    for (const width of [300, 70, 40]) assert.match(renderRow(width), /^2026-12-30T02:07:24Z {2}n/u);
    assert.match(renderRow(), /^2026-12-30T02:07:24\.925612Z {2}n/u);
  }
});

test('a spare column is dropped before a final sentence wraps', () => {
  const row = { USER: 'ed', 'AUDIT ID': 'a'.repeat(36), WHAT: 'w'.repeat(60) };
  const columns = Object.entries(row).map(([title, text]) => ({ title, format: () => text }));
  const renderRow = (width: number) => createTable(columns, { width, bold: String }).render([row])[1] ?? '';
  assert.match(renderRow(120), /^ed +a{36} {2}w{60}$/u);
  assert.match(renderRow(100), /^ed +w{60}$/u);
});

test('a terminal shows other times as ages, unless they are IDs', () => {
  const columns = ['ID', 'ENDED'].map((title) => ({ title, format: () => '2020-01-01T00:00:00.123Z' }));
  const [, line = ''] = createTable(columns, { width: 80, bold: String }).render([{}]);
  assert.match(line, /^2020-01-01T00:00:00\.123Z {2}\d+y ago$/u);
});

test('a narrow table drops an unused column, unless later rows may need it', () => {
  const row = { VALUE: 'v'.repeat(200), CAUSE: '-' };
  const columns = Object.entries(row).map(([title, text]) => ({ title, format: () => text }));
  const renderHeader = (isComplete: boolean) =>
    createTable(columns, { width: 80, bold: String }).render([row], { isComplete })[0] ?? '';
  assert.equal(renderHeader(true), 'VALUE');
  assert.match(renderHeader(false), /CAUSE/u);
});
