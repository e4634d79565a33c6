import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Value } from '@colonnade/value';
import { createBudget, pairItems } from './list-items.ts';

const contents = { '!secret-ref': 'vault' };
const filesWith = (mode: string, length: number) =>
  Array.from({ length }, (_, i) => ({ owner: 'root', path: `/etc/${i}`, mode, contents }));

test('an item with a secret is unpaired if it takes on the plain fields of another item', () => {
  const motd = { path: '/etc/motd', contents: 'Welcome' };
  const before: Value[] = [{ path: '/etc/db', contents }, motd];
  const pair = (item: Record<string, string>) => pairItems(before, [{ ...item, contents }], createBudget());
  assert.deepEqual(pair(motd), [undefined]);
  assert.deepEqual(pair({ ...motd, owner: 'root' }), [undefined]);
  assert.deepEqual(pair({ path: '/etc/db.secret' }), [0]);
});

test('a long list can be edited throughout, but edited items stay unpaired once the budget runs out', () => {
  const [before, after] = [filesWith('0600', 200), filesWith('0640', 200)];
  assert.deepEqual(pairItems(before, after, createBudget()), [...before.keys()]);
  const budget = { left: 10_000 };
  const paired = pairItems(before, after, budget);
  assert.deepEqual([paired[0], paired.at(-1)], [0, undefined]);
  assert.ok(budget.left > -10_000);
  assert.deepEqual(pairItems(before, before, budget), [...before.keys()]);
});
