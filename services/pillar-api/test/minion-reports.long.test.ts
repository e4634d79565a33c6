import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import { estateRecordRequestOutcomes, estateTotals, startCall } from '@colonnade/contracts';
import { createHealthClient } from '@colonnade/test-support/health';
import { sendPlain, startApiWorld, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

const LONG_WAIT = { limitMs: 120_000, everyMs: 250 };
const WEB = '/masters/m1/minions/web';
const CAUSE = 'shop_db refers to payroll, which does not exist';

const world = await startApiWorld();
after(() => world[Symbol.asyncDispose]());
await sendPlain(world.admin, 'POST', '/masters', { id: 'm1' });
await sendPlain(world.admin, 'PUT', WEB, { collections: [] }, { 'if-none-match': '*' });
const merger = await world.bus.connectAs('pillar-merger');

function reportFailure() {
  const failure = { fault: 'data', code: 'internal', reason: CAUSE } as const;
  const outcomes = [{ master: 'm1', id: 'web', at_ms: Date.now(), ...failure }];
  return merger.request(estateRecordRequestOutcomes, { outcomes, served: [] }, startCall(30_000));
}

test("under 0.4.0's NATS configuration, pillar-api serves the rest, and takes reports after a reload", async () => {
  const { nats } = world.bus;
  const file = path.join(path.dirname(nats.logFile), 'nats.conf');
  // 0.6.0's configuration is enough for reports, although it lacks this subject.
  const current = (await readFile(file, 'utf8')).replaceAll(
    /"colonnade\.estate\.v1\.incarnation[^"]*"/gu,
    '',
  );
  await world.api.kill('SIGTERM');
  await writeFile(file, current.replaceAll(/"colonnade\.estate\.v1\.note-[^"]*"/gu, ''));
  await nats.kill('SIGTERM');
  await nats.restart();
  await world.api.restart();

  const { fetchProblemText, waitForFinding } = createHealthClient(world.api.url, world.adminToken);
  const runner = await world.bus.connectAs('hook-runner');
  const requestTotals = () => runner.request(estateTotals, {}, startCall(30_000));
  await requestTotals();
  await waitForFinding(
    'minion_states',
    /The states of minions are unknown\. NATS refuses .* colonnade\.conf/u,
  );
  await requestTotals();

  await writeFile(file, current);
  process.kill(nats.pid, 'SIGHUP');
  await waitFor('a report to be taken', reportFailure, LONG_WAIT);
  assert.equal(toPlainBody(await world.admin.call('GET', WEB)).state, 'failed');
  await waitFor(
    'the problem to clear',
    async () => !/NATS refuses/u.test(await fetchProblemText()),
    LONG_WAIT,
  );
});

test('a scoped role sees that a minion failed, but not the pillars that the cause names', async () => {
  await reportFailure();
  const scoped = await world.createScopedClient([{ role: 'viewer', name_prefixes: ['app_'] }]);
  for (const url of [WEB, '/minions', '/masters/m1/minions?state=failed']) {
    const responseText = JSON.stringify(toPlainBody(await scoped.call('GET', url)), (_, value) =>
      typeof value === 'bigint' ? Number(value) : value,
    );
    assert.match(responseText, /"state":"failed"/u);
    assert.doesNotMatch(responseText, /payroll/u);
  }
  const viewer = await world.createClient(['viewer']);
  assert.deepEqual(toPlainBody(await viewer.call('GET', WEB)).error, { code: 'internal', message: CAUSE });
});
