import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  encode,
  TASK_BUCKET_HEARTBEAT_SUBJECT,
  taskStateSubject,
  zTaskBucketHeartbeat,
  zTaskLivenessEntry,
} from '@colonnade/contracts';
import { startJob } from '@colonnade/service-kit/jobs';
import { waitFor } from '@colonnade/test-support/wait-for';
import { createLiveTaskCache, type LiveTaskCache, type LiveTaskCacheOptions } from './live-task-cache.ts';

type Entry = { subject: string; seq: number; payload: Uint8Array };

/** A fake bucket that, like NATS, keeps one entry per subject. */
function createFakeBucket() {
  const entries = new Map<string, Entry>();
  const bucket = { seq: 0, reads: 0, isDown: false };
  const put = (subject: string, payload: Uint8Array) => {
    bucket.seq += 1;
    entries.set(subject, { subject, payload, seq: bucket.seq });
  };
  return {
    bucket,
    beat: () => put(TASK_BUCKET_HEARTBEAT_SUBJECT, encode(zTaskBucketHeartbeat, { v: 1, count: bucket.seq })),
    putTask: (task: string, live: boolean, expires_at_ms: number | null = null) =>
      put(taskStateSubject(task), encode(zTaskLivenessEntry, { v: 1, live, expires_at_ms })),
    async read(afterSeq: number): Promise<readonly Entry[]> {
      bucket.reads += 1;
      if (bucket.isDown) throw new Error('away');
      return [...entries.values()].filter(({ seq }) => seq > afterSeq).sort((a, b) => a.seq - b.seq);
    },
    clear() {
      entries.clear();
      bucket.seq = 0;
    },
  };
}

function openView(
  bucket: ReturnType<typeof createFakeBucket>,
  overrides: Partial<LiveTaskCacheOptions> = {},
) {
  const view = createLiveTaskCache({ read: bucket.read, staleMs: 5000, ...overrides });
  return { ...view, ...startJob({ everyMs: 5, run: view.refresh }) };
}
const captureErrorCode = (work: Promise<unknown>) =>
  work.then(
    () => 'ok',
    (error) => (error as { code: string }).code,
  );
const waitUntilLive = (view: LiveTaskCache, task: string) =>
  waitFor('the view', async () => (await captureErrorCode(view.requireLive(task))) === 'ok');

/** Sends heartbeats the way pillar-api does. */
function startHeartbeats(bucket: ReturnType<typeof createFakeBucket>): Disposable {
  const timer = setInterval(bucket.beat, 10);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

test('accepts a live task and rejects one that is ended, unknown or expired', async () => {
  const bucket = createFakeBucket();
  using _heartbeats = startHeartbeats(bucket);
  bucket.putTask('a/ü:b', true);
  bucket.putTask('late', true, Date.now() - 1);
  bucket.putTask('soon', true, Date.now() + 60_000);
  await using view = openView(bucket);
  await waitUntilLive(view, 'a/ü:b');
  assert.equal(await captureErrorCode(view.requireLive('soon')), 'ok');
  for (const task of ['late', 'never', '', 'beat'])
    assert.equal(await captureErrorCode(view.requireLive(task)), 'unauthorized');
  bucket.putTask('a/ü:b', false);
  await waitFor(
    'its end',
    async () => (await captureErrorCode(view.requireLive('a/ü:b'))) === 'unauthorized',
  );
});

test('looks up a newly created task immediately', async () => {
  const bucket = createFakeBucket();
  using _heartbeats = startHeartbeats(bucket);
  bucket.putTask('old', true);
  const view = createLiveTaskCache({ read: bucket.read, staleMs: 5000 });
  await waitUntilLive(view, 'old');
  bucket.putTask('new', true);
  assert.equal(await captureErrorCode(view.requireLive('new')), 'ok');
});

test('reads again to find a task that was created during a read', async () => {
  const bucket = createFakeBucket();
  using _heartbeats = startHeartbeats(bucket);
  bucket.putTask('old', true);
  const view = createLiveTaskCache({ read: bucket.read, staleMs: 5000 });
  await waitUntilLive(view, 'old');
  const pendingRefresh = view.refresh();
  bucket.putTask('new', true);
  assert.equal(await captureErrorCode(view.requireLive('new')), 'ok');
  await pendingRefresh;
});

test('accepts nothing until a second heartbeat, because the first may be as old as the bucket', async () => {
  const bucket = createFakeBucket();
  bucket.putTask('a', true);
  bucket.beat();
  await using view = openView(bucket);
  await waitFor('some reads', () => bucket.bucket.reads > 5);
  assert.equal(await captureErrorCode(view.requireLive('a')), 'unavailable');
  bucket.beat();
  await waitUntilLive(view, 'a');
});

test('accepts nothing when heartbeats or replies stop, and recovers by itself', async () => {
  const bucket = createFakeBucket();
  bucket.putTask('a', true);
  await using view = openView(bucket, { staleMs: 40 });
  {
    using _heartbeats = startHeartbeats(bucket);
    await waitUntilLive(view, 'a');
  }
  await waitFor(
    'silence to count',
    async () => (await captureErrorCode(view.requireLive('a'))) === 'unavailable',
  );
  {
    using _heartbeats = startHeartbeats(bucket);
    await waitUntilLive(view, 'a');
    bucket.bucket.isDown = true;
    await waitFor(
      'the outage to count',
      async () => (await captureErrorCode(view.requireLive('a'))) === 'unavailable',
    );
    bucket.bucket.isDown = false;
    await waitUntilLive(view, 'a');
  }
});

test('starts over when the bucket is recreated, and forgets the tasks of the old one', async () => {
  const bucket = createFakeBucket();
  for (let i = 0; i < 50; i += 1) bucket.putTask(`t${i}`, true);
  await using view = openView(bucket, { staleMs: 60 });
  using _heartbeats = startHeartbeats(bucket);
  await waitUntilLive(view, 't1');
  bucket.clear();
  bucket.putTask('t2', true);
  await waitFor(
    'the old one to be forgotten',
    async () => (await captureErrorCode(view.requireLive('t1'))) === 'unauthorized',
  );
  await waitUntilLive(view, 't2');
});
