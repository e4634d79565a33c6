import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ConsumerLag, findUnstored } from '@colonnade/bus';
import type { Finding } from './finding.ts';
import { judgeDisks } from './judge-disks.ts';
import { judgeReaders } from './judge-streams.ts';

const GIB = 1024 ** 3;
const titlesOf = (findings: readonly Finding[]) => findings.flatMap(({ problem }) => problem?.title ?? []);

test('a reader is a problem when it is far behind or away, and not while it works', () => {
  const judge = (lag: Partial<ConsumerLag>, silent: string[] = []) => {
    const idle = { pending: 0, unacknowledged: 0, readers: 0, redelivered: 0, handledSeq: 0 };
    return titlesOf(judgeReaders([{ stream: 'AUDIT', name: 'file', ...idle, ...lag }], silent));
  };
  assert.deepEqual(judge({ pending: 10_000, readers: 1 }), ['10000 messages of AUDIT wait for file']);
  assert.deepEqual(judge({ pending: 5 }), ['Nobody reads AUDIT/file']);
  assert.deepEqual(judge({ pending: 5 }, ['audit-sink']), []);
  assert.deepEqual(judge({ pending: 5, unacknowledged: 1 }), []);
  assert.deepEqual(judge({}), []);
});

test('a large disk with room and a small one that is nearly empty are no problem', () => {
  const judge = (freeGib: number, totalGib: number) => {
    const disks = [{ folder: '/state', free_bytes: freeGib * GIB, total_bytes: totalGib * GIB }];
    const rest = { certificates: [], master_tokens: [], unanswered: [] };
    return titlesOf(judgeDisks([{ service: 'audit-sink', host: 'a', disks, ...rest }]));
  };
  assert.deepEqual([judge(50, 1000), judge(0.9, 1)], [[], []]);
  assert.deepEqual(judge(1, 10), ['The disk of audit-sink on a has 1024 MiB free']);
});

test('a stream stores nothing only if it has one copy, and has stored nothing since its silence', () => {
  const vitals = [{ unanswered: [{ stream: 'AUDIT', sent_at_ms: 100 }] }];
  const find = (copies: number, lastAtMs: number) =>
    findUnstored([{ name: 'AUDIT', copies, lastAtMs }], vitals);
  assert.deepEqual([find(1, 99), find(1, 101), find(3, 99)], [['AUDIT'], [], []]);
});
