import assert from 'node:assert/strict';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { PREVIOUS_RELEASE } from '@colonnade/contracts/handover';
import { createLogger } from '@colonnade/service-kit';
import { VERSION } from '@colonnade/service-kit/version';
import { findFreePort } from '@colonnade/test-support/free-port';
import { startRealBus } from '@colonnade/test-support/real-bus';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { readPillarApiConfig } from '../src/config.ts';
import { waitForHandover } from '../src/features/handover.ts';

const PAST_QUIET_PERIOD_MS = 10_500;

/**
 * Starts NATS and a merger of each release, and makes a pillar-api wait in front of an unmigrated store.
 * Returns right after the first listing that shows the old merger.
 */
async function startWaiting(stack: AsyncDisposableStack) {
  const listed = Promise.withResolvers<void>();
  const write = (line: string) => {
    if (line.includes(`waiting for pillar-merger ${PREVIOUS_RELEASE}`)) listed.resolve();
  };
  const logger = createLogger({ service: 'test', level: 'warn', destination: { write } });
  const realBus = stack.use(await startRealBus());
  const { nats } = realBus;
  const user = 'pillar-merger';
  const bus = await realBus.connectAs(user);
  const serve = (version: string) => bus.serve({ name: user, version, description: 'Merger' }, []);
  const oldMerger = stack.use(new AsyncDisposableStack());
  oldMerger.use(await serve(PREVIOUS_RELEASE));
  stack.use(await serve(VERSION));

  const file = path.join(stack.use(await tempDir('handover')).path, 'estate.sqlite');
  using db = new DatabaseSync(file);
  db.exec("CREATE TABLE meta AS SELECT 1 AS schema_version, 'first' AS incarnation");
  const env = { STORE_PATH: file, NATS_URL: nats.url, NATS_NKEY_SEED: realBus.getNkeySeed('pillar-api') };
  // There is no keyring to compare the store with.
  const config = {
    ...readPillarApiConfig(env),
    storeRestored: true,
    httpHost: '127.0.0.1',
    httpPort: await findFreePort(),
  };
  const stopping = new AbortController();
  const outcome = waitForHandover(config, logger, stopping.signal).then(
    async (server) => {
      await server[Symbol.asyncDispose]();
      return 'may migrate';
    },
    (error: Error) => error.name,
  );
  const stop = () => {
    stopping.abort();
    return outcome;
  };
  stack.defer(async () => void (await stop()));
  assert.equal(await Promise.race([listed.promise, outcome]), undefined);
  return { realBus, nats, url: `http://127.0.0.1:${config.httpPort}/pillars`, oldMerger, outcome, stop };
}

test('a pillar-api that stalls needs several listings without the old process before it may migrate', async () => {
  await using stack = new AsyncDisposableStack();
  const { realBus, oldMerger, outcome } = await startWaiting(stack);
  const observer = await realBus.connectObserver();
  const listings = observer.subscribe('$SRV.PING');
  await observer.flush();
  await oldMerger.disposeAsync();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PAST_QUIET_PERIOD_MS);
  assert.equal(await outcome, 'may migrate');
  assert.ok(listings.getReceived() >= 3, 'it counted its own stall as silence');
});

test('a pillar-api keeps waiting while NATS is down, and frees its port when it is stopped', async () => {
  await using stack = new AsyncDisposableStack();
  const { nats, url, stop } = await startWaiting(stack);
  await nats.kill('SIGKILL');
  await waitFor('the new reason', async () => (await (await fetch(url)).text()).includes('waiting for NATS'));
  await delay(PAST_QUIET_PERIOD_MS);
  assert.equal(await stop(), 'AbortError');
  await assert.rejects(fetch(url));
});
