import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Value } from '@colonnade/value';
import { createComparisonBudget, pairListItems } from './list-items.ts';

const contents = { '!secret-ref': 'vault' };
const filesWith = (mode: string, length: number) =>
  Array.from({ length }, (_, i) => ({ owner: 'root', file: `/etc/${i}`, mode, contents }));

test('an item with a secret is unpaired if it takes on the plain fields of another item', () => {
  const motd = { path: '/etc/motd', contents: 'Welcome' };
  const before: Value[] = [{ path: '/etc/db', contents }, motd];
  const pair = (item: Record<string, string>) =>
    pairListItems(before, [{ ...item, contents }], createComparisonBudget());
  assert.deepEqual(pair(motd), [undefined]);
  assert.deepEqual(pair({ ...motd, owner: 'root' }), [undefined]);
  assert.deepEqual(pair({ path: '/etc/db.secret' }), [0]);
});

test('a long list can be edited throughout, but edited items stay unpaired once the budget runs out', () => {
  const before = filesWith('0600', 200);
  const after = filesWith('0640', 200);
  assert.deepEqual(pairListItems(before, after, createComparisonBudget()), [...before.keys()]);
  const budget = { remaining: 10_000 };
  const paired = pairListItems(before, after, budget);
  assert.deepEqual([paired[0], paired.at(-1)], [0, undefined]);
  assert.ok(budget.remaining > -10_000);
  assert.deepEqual(pairListItems(before, before, budget), [...before.keys()]);
});

test('an item that keeps its label and its secret is found wherever it is', () => {
  const a = { '!sealed': 'a' };
  const b = { '!sealed': 'b' };
  const shapes: ((userName: string, shell: string, pw: Value) => Value)[] = [
    (name, shell, pw) => ({ shell, name, pw }),
    (login, shell, pw) => ({ uid_min: 'same', login, shell, pw }),
    (userName, shell, pw) => ({ [userName]: { shell, pw } }),
    (name, shell, pw) => ({ name, keys: [{ shell, pw }] }),
  ];
  for (const user of shapes) {
    const pair = (...after: Value[]) =>
      pairListItems([user('ann', 'bash', a), user('bob', 'sh', b)], after, createComparisonBudget());
    assert.deepEqual(pair(user('bob', 'bash', b)), [1]);
    assert.deepEqual(pair(user('bob', 'zsh', b), user('ann', 'zsh', a)), [1, 0]);
    assert.notEqual(pair(user('ann', 'sh', b))[0], 1);
    assert.notEqual(pair(user('eve', 'sh', b))[0], 1);
  }
});

test('an item that takes over the label of another one, but keeps its own secret, stays in place', () => {
  const buildServer = (port: number, id: string) => ({ port, host: id, ca: contents, pw: { '!sealed': id } });
  const buildServers = (port: number) => [buildServer(port, 'a'), buildServer(port + 1, 'b')];
  assert.deepEqual(pairListItems(buildServers(80), buildServers(81), createComparisonBudget()), [0, 1]);
});

test('named items can all be edited at once, whatever the length of the list', () => {
  const usersWith = (shell: string) =>
    Array.from({ length: 3000 }, (_, i) => ({ name: `u${i}`, shell, contents }));
  const paired = pairListItems(usersWith('sh'), usersWith('bash').reverse(), createComparisonBudget());
  assert.deepEqual(paired.reverse(), [...paired.keys()]);
});
