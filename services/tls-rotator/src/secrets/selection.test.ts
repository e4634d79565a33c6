import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findRestartBlocker, type NodeRolloutState, pickNextNode } from '../rules/rollout.ts';
import {
  findSecretOwner,
  isContested,
  NO_CONTENTION,
  recordOverwrittenSecretRestore,
  selectNamespaces,
} from './selection.ts';

const source = { namespace: 'ingress', name: 'ingress-tls' };
const existing = ['ingress', 'a', 'b', 'c'].map((name) => ({ name, terminating: name === 'c' }));
const select = (namespaces: string[], secretName = 'ingress-tls') =>
  selectNamespaces({ namespaces, secretName, source }, existing);

test('* selects every namespace except the source, regardless of other entries', () => {
  assert.deepEqual(select(['*']), { targets: ['a', 'b'], terminating: ['c'], absent: [] });
  assert.deepEqual(select(['*', 'kube-system']), select(['*']));
  assert.deepEqual(
    select(['*'], 'other').targets,
    ['a', 'b', 'ingress'],
    'under another name it is a target like any',
  );
});

test('without *, selects only the listed namespaces, once each', () => {
  assert.deepEqual(select(['b', 'a', 'b', 'later']), {
    targets: ['a', 'b'],
    terminating: [],
    absent: ['later'],
  });
  assert.deepEqual(select(['ingress', 'c']), { targets: [], terminating: ['c'], absent: [] });
});

test('the older of two claims on a Secret wins', () => {
  const claim = (name: string, createdAtMs: number, namespaces: string[], secretName = 's') => ({
    name,
    createdAtMs,
    namespaces,
    secretName,
  });
  const claims = [
    claim('young', 2, ['*']),
    claim('old', 1, ['a']),
    claim('b-same', 2, ['b']),
    claim('else', 0, ['*'], 't'),
  ];
  assert.equal(findSecretOwner(claims, 's', 'a'), 'old');
  assert.equal(findSecretOwner(claims, 's', 'b'), 'b-same');
  assert.equal(findSecretOwner(claims, 's', 'c'), 'young');
  assert.equal(findSecretOwner(claims, 'u', 'c'), undefined);
});

test('three overwrites in ten minutes make a Secret contested, with a growing backoff that resets after a quiet day', () => {
  const minute = 60_000;
  let contention = recordOverwrittenSecretRestore(
    recordOverwrittenSecretRestore(NO_CONTENTION, 0),
    4 * minute,
  );
  assert.ok(!isContested(contention, 4 * minute));
  assert.ok(
    !isContested(recordOverwrittenSecretRestore(contention, 15 * minute), 15 * minute),
    'they lie too far apart',
  );
  contention = recordOverwrittenSecretRestore(contention, 9 * minute);
  assert.ok(isContested(contention, 18 * minute));
  assert.ok(!isContested(contention, 19 * minute));
  for (const minutes of [20, 21, 22])
    contention = recordOverwrittenSecretRestore(contention, minutes * minute);
  assert.equal(contention.backOffUntilMs, 42 * minute);
  for (const minutes of [3000, 3001, 3002])
    contention = recordOverwrittenSecretRestore(contention, minutes * minute);
  assert.equal(contention.backOffUntilMs, 3012 * minute);
});

test('picks one node at a time, unfinished ones first, and none while another is down', () => {
  const node = (name: string, overrides: Partial<NodeRolloutState> = {}): NodeRolloutState => ({
    name,
    ready: true,
    unreachable: false,
    unfinished: false,
    done: false,
    ...overrides,
  });
  assert.equal(pickNextNode([node('a'), node('b', { unfinished: true })])?.name, 'b');
  assert.equal(pickNextNode([node('a', { done: true }), node('b')])?.name, 'b');
  assert.equal(pickNextNode([node('a', { unreachable: true, ready: false }), node('b')])?.name, 'b');
  assert.equal(pickNextNode([node('a', { done: true })]), undefined);
  assert.equal(findRestartBlocker('a', [node('a'), node('b'), node('c')], false), undefined);
  assert.match(
    findRestartBlocker('a', [node('a', { ready: false }), node('b', { ready: false })], false) ?? '',
    /of b$/u,
  );
  assert.match(findRestartBlocker('a', [node('a')], false) ?? '', /allowDowntime/u);
  assert.equal(findRestartBlocker('a', [node('a')], true), undefined);
});
