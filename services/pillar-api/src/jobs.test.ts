import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EstateSnapshot } from '@colonnade/estate-store';
import { startJob } from '@colonnade/service-kit/jobs';
import { createChangeFeed } from './estate/live-feed/feed.ts';
import { estateJobs, type JobDeps } from './jobs.ts';

test('listeners are notified of a write that arrives during a poll, without waiting for the next one', async () => {
  let tick = 1;
  let onSnapshot = () => {};
  const changes = createChangeFeed({
    async snapshot() {
      const clock = { incarnation: 'life', tick };
      onSnapshot();
      return { clock, changed: [] } as unknown as EstateSnapshot;
    },
  });
  const receivedTicks: number[] = [];
  await changes.listen(({ clock }) => receivedTicks.push(clock.tick));
  const deps = {
    config: { changesPollMs: 3_600_000 },
    changes,
    telemetry: {},
  };
  await using job = startJob(estateJobs(deps as unknown as JobDeps).streamChanges);
  await job.idle();
  const write = () => {
    tick += 1;
    job.wake();
  };
  onSnapshot = () => {
    onSnapshot = () => {};
    write();
  };
  write();
  await job.idle();
  assert.deepEqual(receivedTicks, [2, 3]);
});
