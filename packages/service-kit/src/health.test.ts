import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pino } from 'pino';
import { createOpsServer, createReadinessTracker } from './health.ts';
import { createMetrics } from './telemetry.ts';

test('readiness reflects its checks and names the failing one, while liveness ignores them', async () => {
  const health = createReadinessTracker();
  let broken = false;
  health.addCheck('store', () => {
    if (broken) throw new Error('no answer');
  });
  await using ops = await createOpsServer({
    host: '127.0.0.1',
    port: 0,
    health,
    metrics: createMetrics('test'),
    logger: pino({ level: 'silent' }),
    extraRoutes: [
      { path: '/more', respond: () => ({ status: 200, contentType: 'text/plain', body: 'more' }) },
    ],
  });
  const get = async (path: string, method = 'GET') => {
    const response = await fetch(`${ops.url}${path}`, { method });
    return { status: response.status, body: await response.text() };
  };
  assert.equal((await get('/readyz')).status, 200);
  broken = true;
  const unreadyResponse = await get('/readyz');
  assert.equal(unreadyResponse.status, 503);
  assert.deepEqual(JSON.parse(unreadyResponse.body).checks, [
    { name: 'store', ok: false, reason: 'no answer' },
  ]);
  assert.equal((await get('/healthz')).status, 200);
  broken = false;
  health.setDraining();
  assert.equal((await get('/readyz')).status, 503);
  assert.match((await get('/metrics')).body, /process_cpu_seconds_total\{service="test"\}/u);
  assert.equal((await get('/more')).body, 'more');
  assert.equal((await get('/absent')).status, 404);
  assert.equal((await get('/healthz', 'POST')).status, 405);
});

test('a hanging check fails readiness, is started only once, and recovers when it returns', async () => {
  const health = createReadinessTracker();
  let startedCount = 0;
  let checkDone = Promise.withResolvers<void>();
  health.addCheck('redis', () => {
    startedCount += 1;
    return checkDone.promise;
  });
  const [first, second] = await Promise.all([health.ready(), health.ready()]);
  assert.deepEqual([first.ok, second.ok, startedCount], [false, false, 1]);
  assert.match(first.checks[0]?.reason ?? '', /^no answer within/u);
  checkDone.resolve();
  assert.equal((await health.ready()).ok, true);
  checkDone = Promise.withResolvers<void>();
  checkDone.resolve();
  assert.equal((await health.ready()).ok, true);
});
