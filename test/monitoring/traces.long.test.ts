import assert from 'node:assert/strict';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import { encodeBridgeRequest, GET_PILLAR_EVENT } from '@colonnade/contracts';
import { startSpanCollector } from '@colonnade/test-support/span-collector';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';

const SECRET = 'never-in-a-span';
const collector = await startSpanCollector();
const world = await startTestStack({ env: collector.env });
after(async () => {
  await world[Symbol.asyncDispose]();
  collector[Symbol.dispose]();
});
const credentials = await world.addMaster('m1');
const bridge = world.bridge(credentials);
const toTraceparent = (traceId: string) => `00-${traceId}-${'b'.repeat(16)}-01`;
const waitForLine = (file: string, ...fragments: string[]) =>
  waitFor(`${fragments} in ${file}`, async () =>
    (await readFile(file, 'utf8'))
      .split('\n')
      .find((line) => fragments.every((fragment) => line.includes(fragment))),
  );

async function merge(traceId: string, token = credentials.token) {
  const request = {
    v: 1,
    event: GET_PILLAR_EVENT,
    master: 'm1',
    minion_id: 'web',
    pillarenv: 'auto',
    ttl_ms: 20_000,
  } as const;
  const id = await bridge.sendRaw(
    encodeBridgeRequest({ ...request, token, traceparent: toTraceparent(traceId) }),
  );
  return await bridge.receive(id, 20_000);
}

test('a write is one trace through store, event, generation and hook', async () => {
  const traceId = '1'.repeat(32);
  // Only a change that affects a minion starts a generation.
  await createEstateWriter(world.api).minion('m1', 'db', []);
  await waitForLine(world.stack.hooks.logFile, 'Start policy generation');
  const folder = path.join(world.stack.hooksDir, 'pillar-changed');
  await mkdir(folder, { recursive: true });
  await writeFile(path.join(folder, '10-tell'), '#!/bin/sh\nenv > ../seen\nexit 32\n', { mode: 0o755 });
  const body = { tgt_type: 'root', name: 'password', value: SECRET, is_secret: true };
  await world.api.call('POST', '/pillars', body, { traceparent: toTraceparent(traceId) });
  await collector.waitForSpan(traceId, /^pillar-api: POST \/pillars > .* > crypto-kms: \S+seal.api$/u);
  await collector.waitForSpan(
    traceId,
    /store write > pillar-api: publish pillar.created > .* > hook-runner: generation$/u,
  );
  const hook = await collector.waitForSpan(
    traceId,
    /^pillar-api: POST \/pillars > .* > hook-runner: hook 10-tell$/u,
  );
  const hookOutput = await readFile(path.join(world.stack.hooksDir, 'seen'), 'utf8');
  assert.deepEqual(hookOutput.match(/.*traceparent.*/giu), [`TRACEPARENT=00-${traceId}-${hook.spanId}-01`]);
  await waitForLine(world.stack.hooks.logFile, '10-tell', `"trace_id":"${traceId}"`);
  await waitForLine(world.stack.auditLog, '"requestURI":"/pillars"', `"colonnade/trace-id":"${traceId}"`);
});

test('a merge is one trace through store and crypto-kms to its audit record', async () => {
  const traceId = '2'.repeat(32);
  await createEstateWriter(world.api).minion('m1', 'web', []);
  assert.equal((await merge(traceId))?.ok, true);
  for (const step of ['store read', 'crypto-kms: ', 'audit record', 'redis reply']) {
    await collector.waitForSpan(traceId, new RegExp(`^pillar-merger: merge > .*${step}`, 'u'));
  }
  await waitForLine(world.stack.auditLog, '"subresource":"pillar"', traceId);
});

test('errors include their trace ID', async () => {
  const traceId = '3'.repeat(32);
  const reply = await merge(traceId, 'no token');
  assert.ok(reply?.ok === false && reply.error.message.endsWith(`(trace ${traceId})`));
  assert.equal((await collector.waitForSpan(traceId, /merge$/u)).status.code, 2);
  const response = await fetch(new URL('/masters', world.stack.api.url), {
    headers: { traceparent: 'garbage' },
  });
  const problem = (await response.json()) as { trace_id: string };
  await collector.waitForSpan(problem.trace_id, /^pillar-api: GET \/masters$/u);
});

test('polling crypto-kms does not start a trace', () => {
  const roots = collector.spans.filter(({ parentSpanId }) => !parentSpanId).map(({ name }) => name);
  assert.deepEqual(
    roots.filter((name) => name.startsWith('crypto-kms: colonnade.')),
    [],
  );
});

test('no span contains a secret or a token', () => {
  for (const secret of [SECRET, credentials.token, world.stack.secrets.adminToken]) {
    assert.ok(!collector.bodies.join().includes(secret));
  }
});

test('merges continue without the collector', async () => {
  collector[Symbol.dispose]();
  assert.equal((await merge('4'.repeat(32)))?.ok, true);
});
