import assert from 'node:assert/strict';
import { readdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { auditSubject, eventSubject } from '@colonnade/contracts';
import { createSecret } from '@colonnade/service-kit';
import { startJob } from '@colonnade/service-kit/jobs';
import { startRealBus } from '@colonnade/test-support/real-bus';
import { skipWithout } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { createDeferredBus } from '../src/record/deferred-bus.ts';
import { openSpool, type SpoolItem } from '../src/record/spool.ts';

const buildItem = (number: number): SpoolItem => ({
  subject: 'x',
  msgId: `id-${number}`,
  payload: Buffer.from(String(number)),
});
const createFakeTelemetry = () => {
  const counts = { pending: 0, lost: 0, failures: 0 };
  return {
    seen: counts,
    pending(count: number) {
      counts.pending = count;
    },
    lost(count: number) {
      counts.lost += count;
    },
    publishFailed() {
      counts.failures += 1;
    },
  };
};

/** A spool with a job that drains it. */
async function startSpool(
  dir: string,
  publish: (item: SpoolItem) => Promise<void>,
  telemetry: ReturnType<typeof createFakeTelemetry>,
) {
  const spool = await openSpool(dir, publish, telemetry, () => job.wake());
  const job = startJob({
    run: ({ signal }) => spool.drain(signal),
    backoff: { firstMs: 50 },
    logFailure: telemetry.publishFailed,
  });
  return { ...spool, ...job };
}

test('keeps messages on disk until they are published in order, even across a restart', async () => {
  await using dir = await tempDir('spool');
  const folder = path.join(dir.path, 'spool');
  const first = createFakeTelemetry();
  {
    await using spool = await startSpool(folder, () => Promise.reject(new Error('away')), first);
    for (const number of [1, 2, 3]) await spool.put([buildItem(number), buildItem(number + 10)]);
    assert.equal((await readdir(folder)).length, 3);
    await waitFor('a try', () => first.seen.failures > 0);
  }
  assert.equal((await readdir(folder)).length, 3);
  await writeFile(path.join(folder, '1-abc.json.draft'), 'half');
  const published: string[] = [];
  const second = createFakeTelemetry();
  let tries = 0;
  await using spool = await startSpool(
    folder,
    async ({ payload }) => {
      tries += 1;
      if (tries === 2) throw new Error('once more');
      published.push(Buffer.from(payload).toString());
    },
    second,
  );
  await spool.put([buildItem(4)]);
  await waitFor('everything', () => second.seen.pending === 0);
  // The whole failed batch is resent, because the stream deduplicates by message ID.
  assert.deepEqual(published, ['1', '1', '11', '2', '12', '3', '13', '4']);
  assert.deepEqual(await readdir(folder), []);
  assert.equal(second.seen.lost, 0);
});

test('starts without NATS, and publishes spooled messages once it is available', {
  skip: await skipWithout('nats'),
}, async () => {
  await using real = await startRealBus();
  await using dir = await tempDir('spool');
  const { port } = new URL(real.nats.url);
  await real.nats.kill('SIGKILL');
  const logger = { info: () => {}, warn: () => {}, error: () => {} } as never;
  await using bus = createDeferredBus(
    {
      natsUrl: `nats://127.0.0.1:${port}`,
      natsNkeySeed: createSecret(real.getNkeySeed('tls-rotator')),
      natsCaFile: undefined,
    },
    logger,
  );
  await using _connecting = startJob({ run: bus.connect });
  const telemetry = createFakeTelemetry();
  await using spool = await startSpool(path.join(dir.path, 'spool'), (item) => bus.publish(item), telemetry);
  const payload = Buffer.from('{}');
  await spool.put([
    { subject: auditSubject('tls-rotator'), msgId: 'record', payload },
    { subject: eventSubject('tls.node_rotated'), msgId: 'event', payload },
  ]);
  await waitFor('a failure', () => telemetry.seen.failures > 0);
  assert.equal(telemetry.seen.pending, 2);
  await real.nats.restart();
  await waitFor('both to be stored', () => telemetry.seen.pending === 0, { limitMs: 30_000 });
  const observer = await real.connectObserver();
  for (const [stream, count] of [
    ['AUDIT', 1],
    ['EVENTS', 1],
  ] as const) {
    const { state } = (await observer.request(`$JS.API.STREAM.INFO.${stream}`)).json<{
      state: { messages: number };
    }>();
    assert.equal(state.messages, count, stream);
  }
});
