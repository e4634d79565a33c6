import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VersionMetadata } from '@colonnade/estate-store';
import { planScopeRestore, resolveTick } from './scope-plan.ts';

type Draft = Partial<VersionMetadata> & Pick<VersionMetadata, 'op' | 'tick'>;
const buildHistory = (pid: string, ...versions: Draft[]): VersionMetadata[] =>
  versions.map((version) => ({
    pid,
    name: pid,
    tgtType: 'root',
    tgtId: 'root',
    pillarenv: 'base',
    isSecret: false,
    purged: false,
    updatedAtMs: version.tick * 1000,
    ...version,
  }));

const summarizePlan = (tick: number, ...marks: VersionMetadata[][]) => {
  const plan = planScopeRestore('base', tick, marks.flat());
  return {
    create: plan.create.map(({ past, current }) => [past.pid, past.tick, current.tick]),
    update: plan.update.map(({ past, current }) => [past.pid, past.tick, current.tick]),
    delete: plan.delete.map(({ pid, tick: versionTick }) => [pid, versionTick]),
    unchanged: plan.unchanged,
    conflicts: plan.conflicts.map(({ pid, reason }) => [pid, reason]),
  };
};

const emptyPlan = { create: [], update: [], delete: [], unchanged: 0, conflicts: [] };

test('recreates deleted pillars, reverts changed ones and deletes new ones', () => {
  const marks = [
    buildHistory('deleted', { op: 'create', tick: 1 }, { op: 'delete', tick: 7 }),
    buildHistory('changed', { op: 'create', tick: 2 }, { op: 'update', tick: 4 }, { op: 'update', tick: 8 }),
    buildHistory('made', { op: 'create', tick: 6 }),
    buildHistory('same', { op: 'create', tick: 3 }),
    buildHistory('between', { op: 'create', tick: 6 }, { op: 'delete', tick: 9 }),
    buildHistory('before', { op: 'create', tick: 1 }, { op: 'delete', tick: 2 }),
    buildHistory('again', { op: 'create', tick: 1 }, { op: 'delete', tick: 3 }, { op: 'restore', tick: 9 }),
  ];
  assert.deepEqual(summarizePlan(5, ...marks), {
    create: [['deleted', 1, 7]],
    update: [['changed', 4, 8]],
    delete: [
      ['made', 6],
      ['again', 9],
    ],
    unchanged: 1,
    conflicts: [],
  });
  assert.deepEqual(summarizePlan(9, ...marks), { ...emptyPlan, unchanged: 4 });
  assert.equal(summarizePlan(0, ...marks).delete.length, 4);
});

test('lists the pillars that cannot be restored, with the reason', () => {
  const elsewhere = { pillarenv: 'minion_id:a;master:m1' };
  const plan = summarizePlan(
    5,
    buildHistory('went', { op: 'create', tick: 1 }, { op: 'move', tick: 6, ...elsewhere }),
    buildHistory('came', { op: 'create', tick: 1, ...elsewhere }, { op: 'move', tick: 6 }),
    buildHistory(
      'passed',
      { op: 'create', tick: 1, ...elsewhere },
      { op: 'move', tick: 6 },
      { op: 'move', tick: 7, ...elsewhere },
    ),
    buildHistory('came-new', { op: 'create', tick: 6, ...elsewhere }, { op: 'move', tick: 7 }),
    buildHistory('purged', { op: 'create', tick: 1, purged: true }, { op: 'update', tick: 6 }),
    buildHistory('trimmed', { op: 'update', tick: 6 }, { op: 'update', tick: 7 }),
    buildHistory('trimmed-and-gone', { op: 'restore', tick: 6 }, { op: 'delete', tick: 7 }),
    buildHistory('renamed', { op: 'create', tick: 1 }, { op: 'move', tick: 6, name: 'other' }),
  );
  assert.deepEqual(plan.conflicts, [
    ['went', 'moved'],
    ['came', 'moved'],
    ['purged', 'purged'],
    ['trimmed', 'trimmed'],
    ['trimmed-and-gone', 'trimmed'],
  ]);
  assert.deepEqual([plan.update, plan.delete], [[['renamed', 1, 6]], [['came-new', 7]]]);
});

test('a time resolves to the last matching clock, and future or trimmed moments are rejected', () => {
  const marks = buildHistory(
    'p',
    { op: 'create', tick: 2 },
    { op: 'update', tick: 5 },
    { op: 'update', tick: 9 },
  );
  const resolve = (moment: Parameters<typeof resolveTick>[0], floor = { tick: 0, atMs: 0 }) =>
    resolveTick(moment, { marks, currentTick: 20, nowMs: 20_000, floor });
  assert.deepEqual(
    [1999, 2000, 4999, 5000, 9000, 20_000].map((timeMs) => resolve({ timeMs })),
    [1, 4, 4, 8, 20, 20],
  );
  assert.equal(resolve({ tick: 7 }), 7);
  const assertRefused = (
    moment: Parameters<typeof resolveTick>[0],
    code: string,
    floor?: { tick: number; atMs: number },
  ) => assert.throws(() => resolve(moment, floor), { code });
  assertRefused({ tick: 21 }, 'unprocessable');
  assertRefused({ timeMs: 20_001 }, 'unprocessable');
  const floor = { tick: 6, atMs: 6000 };
  assertRefused({ tick: 5 }, 'conflict', floor);
  assertRefused({ timeMs: 5999 }, 'conflict', floor);
  assert.deepEqual([resolve({ tick: 6 }, floor), resolve({ timeMs: 6000 }, floor)], [6, 8]);
});
