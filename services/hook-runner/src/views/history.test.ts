import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { encode, hooksHistory, LIMITS, zGenerationDetail } from '@colonnade/contracts';
import { tempDir } from '@colonnade/test-support/temp';
import type { GenerationRecord } from '../store/generation-store.ts';
import { openRunStore, type RunRecord } from '../store/run-store.ts';
import { viewGenerationDetail, viewRuns } from './history.ts';

const ID = '2026-01-31T12:00:00.000Z';
const buildView = (updated: readonly string[], failed: GenerationRecord['failed']) => {
  const record: GenerationRecord = {
    id: ID,
    endedAt: ID,
    status: 'failed',
    updated,
    failed,
    reason: 'some minions keep their old policies',
  };
  return viewGenerationDetail({ id: ID }, { find: () => record, isFullyQueued: () => false });
};
const buildNames = (count: number, id = 'web') => Array.from({ length: count }, (_, i) => `east/${id}-${i}`);

test('shows every name for a generation with few minions', () => {
  const view = buildView(buildNames(3), [{ minion: 'east/db-1', reason: 'too_large: x' }]);
  assert.deepEqual([view.updated.length, view.failed.length, view.names_left_out], [3, 1, 0]);
});

test('says how many names were omitted from a large generation, and still counts them all', () => {
  const failed = buildNames(LIMITS.generationMinions + 1, 'db').map((minion) => ({ minion, reason: 'no' }));
  const view = buildView(buildNames(10_000), failed);
  const maxMinions = LIMITS.generationMinions;
  assert.deepEqual([view.updated.length, view.failed.length], [maxMinions, maxMinions]);
  assert.deepEqual([view.updated_count, view.failed_count], [10_000, maxMinions + 1]);
  assert.equal(view.names_left_out, 10_000 - maxMinions + 1);
});

test('the longest possible names and reasons fit in one message', () => {
  const long = 'x'.repeat(LIMITS.idBytes - 6);
  const failed = buildNames(10_000, long).map((minion) => ({ minion, reason: 'é'.repeat(2000) }));
  const view = buildView(buildNames(10_000, long), failed);
  assert.ok(encode(zGenerationDetail, view).length < LIMITS.natsPayloadBytes);
  assert.ok(view.failed.length > 0 && view.failed.length < LIMITS.generationMinions);
  assert.equal(view.names_left_out, 20_000 - view.updated.length - view.failed.length);
});

test('pages runs with large output so that each page fits in one message and no run is repeated', async () => {
  await using dir = await tempDir('history');
  using store = openRunStore(path.join(dir.path, 'hooks.sqlite'));
  const text = 'x'.repeat(1000);
  const emptyFields = { code: 0, signal: undefined, durationMs: 1, slow: false, droppedBytes: 0 };
  for (let i = 0; i < 60; i += 1) {
    const run = { id: `r${i}`, event: 'pillar-changed', subject: '/pillars/1' };
    const ledger = store.ledger(run);
    for (let hookIndex = 0; hookIndex < 20; hookIndex += 1) {
      const hook = `${hookIndex}-${'n'.repeat(240)}`;
      ledger.recordResult({
        ...emptyFields,
        hook,
        status: 'warning',
        reason: 'é'.repeat(2000),
        stdout: text,
        stderr: text,
      });
    }
    store.end(run, { status: 'warning', notRun: [], fault: undefined });
  }
  const seen: string[] = [];
  let pages = 0;
  for (let after: string | undefined; pages === 0 || after !== undefined; pages += 1) {
    const page = viewRuns({ limit: 500, ...(after === undefined ? {} : { after }) }, store);
    const bytes = encode(hooksHistory.response, page);
    assert.ok(bytes.length < LIMITS.natsPayloadBytes);
    assert.ok(!Buffer.from(bytes).includes(text), 'only the end of what they wrote');
    seen.push(...page.runs.map(({ run }) => run));
    after = page.next;
  }
  assert.deepEqual(
    seen,
    Array.from({ length: 60 }, (_, i) => `r${59 - i}`),
  );
  assert.ok(pages > 1);
});

test('shows a hook as slow if it exceeded its warning timeout', async () => {
  await using dir = await tempDir('history');
  using store = openRunStore(path.join(dir.path, 'hooks.sqlite'));
  const run = { id: 'r', event: 'pillar-changed', subject: '/pillars/1' };
  const ended = { status: 'ok', reason: 'exit code 0', code: 0, signal: undefined, durationMs: 9 } as const;
  const output = { stdout: '', stderr: '', droppedBytes: 0 };
  for (const slow of [true, false])
    store.ledger(run).recordResult({ hook: `${slow}`, ...ended, ...output, slow });
  store.end(run, { status: 'ok', notRun: [], fault: undefined });
  const [runView] = viewRuns({ limit: 1 }, store).runs;
  assert.deepEqual(
    runView?.results.map(({ hook, slow }) => `${hook} ${slow}`),
    ['true true', 'false false'],
  );
});

test('lists generations with minion counts instead of names', async () => {
  await using dir = await tempDir('history');
  using store = openRunStore(path.join(dir.path, 'hooks.sqlite'));
  const { generations } = store;
  const failed = [{ minion: 'east/db-1', reason: 'no' }];
  const record = {
    id: ID,
    endedAt: ID,
    status: 'failed',
    updated: buildNames(3),
    failed,
    reason: 'some',
  } as const;
  generations.end(record, undefined, [], []);
  assert.deepEqual(
    generations.history(1).map((summary) => ({ ...summary })),
    [{ id: ID, endedAt: ID, status: 'failed', reason: 'some', updatedCount: 3, failedCount: 1 }],
  );
  assert.deepEqual(generations.find(ID), record);
});

test('a finished generation reports a failed end hook and its output', () => {
  const record: GenerationRecord = {
    id: ID,
    endedAt: ID,
    status: 'finished',
    reason: undefined,
    updated: [],
    failed: [],
  };
  const results = [
    { hook: '10-fine', status: 'ok', reason: 'exit code 0', said: '' },
    { hook: '20-tell', status: 'error', reason: 'exit code 1', said: 'no mail server' },
  ];
  const findRun = (id: string) =>
    id === `generation:${ID}:policy-generation-finished` ? ({ results } as unknown as RunRecord) : undefined;
  const { status, reason } = viewGenerationDetail(
    { id: ID },
    { find: () => record, isFullyQueued: () => false },
    findRun,
  );
  assert.deepEqual(
    [status, reason],
    ['finished', 'policy-generation-finished/20-tell: exit code 1: no mail server'],
  );
});

test('a failure stays unresolved behind any number of other runs, until its subject succeeds or a day passes', async () => {
  await using dir = await tempDir('history');
  let nowMs = Date.now();
  using store = openRunStore(path.join(dir.path, 'hooks.sqlite'), { nowMs: () => nowMs });
  const unresolvedAfter = (status: 'ok' | 'error', subjects: string[], event = 'node-post-acceptance') => {
    for (const subject of subjects)
      store.end({ id: String(nowMs++), event, subject }, { status, notRun: [], fault: undefined });
    const { runs } = viewRuns({ event, limit: LIMITS.healthHookRuns, unresolved: true }, store);
    return runs.find((run) => run.status === 'error')?.subject;
  };
  assert.equal(unresolvedAfter('ok', ['a']), undefined);
  assert.equal(unresolvedAfter('error', ['a', 'b']), 'b');
  assert.equal(unresolvedAfter('ok', buildNames(LIMITS.healthHookRuns)), 'b');
  assert.equal(unresolvedAfter('ok', ['b']), 'a');
  assert.equal(unresolvedAfter('ok', ['/hooks/node-post-acceptance']), undefined);
  assert.equal(unresolvedAfter('error', ['a'], 'policy-generation-started'), 'a');
  assert.equal(unresolvedAfter('ok', ['b'], 'policy-generation-started'), undefined);
  assert.equal(unresolvedAfter('error', ['c']), 'c');
  nowMs += 86_400_000;
  assert.equal(unresolvedAfter('ok', []), undefined);
});
