import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { kmsSeal } from '@colonnade/contracts';
import { getProgramPath } from '@colonnade/test-support/bundles';
import { waitFor } from '@colonnade/test-support/wait-for';
import { call, KEK_B64, type PreparedKms, prepareKms } from './support.ts';

let kms: PreparedKms;
before(async () => {
  kms = await prepareKms();
});
after(() => kms[Symbol.asyncDispose]());

/** Starts the service as a separate process that doesn't inherit this one's environment. */
function startProcess(overrides: Record<string, string> = {}) {
  const child: ChildProcess = spawn(process.execPath, [getProgramPath('crypto-kms')], {
    env: { ...kms.env, ...overrides },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const captured = { output: '' };
  for (const stream of [child.stdout, child.stderr])
    stream?.on('data', (chunk) => (captured.output += chunk));
  const exited = once(child, 'exit').then(([code]) => code as number | null);
  return { child, captured, exited };
}

const findReadyUrl = (output: string) => /"url":"(http:[^"]+)".*"msg":"ready"/u.exec(output)?.[1];

test('reports readiness, serves requests and shuts down cleanly', async () => {
  const { child, captured, exited } = startProcess();
  const url = await waitFor('the ready line', () => findReadyUrl(captured.output));
  assert.equal((await fetch(`${url}/readyz`)).status, 200);
  const api = await kms.bus.connectAs('pillar-api');
  const context = { tgt_type: 'root' as const, tgt_id: 'root', pillarenv: 'base', name: 'x' };
  const { items } = await api.request(kmsSeal, { items: [{ context, value: 'v' }] }, call());
  assert.ok(items[0]?.ok);
  child.kill('SIGTERM');
  assert.equal(await exited, 0);
  assert.match(captured.output, /"msg":"stopped"/u);
  assert.equal((await kms.readAuditRecords()).filter((record) => record.verb === 'seal').length, 1);
  for (const secret of [KEK_B64, kms.env.NATS_NKEY_SEED, kms.admin.token])
    assert.ok(!captured.output.includes(secret));
});

test('exits 78 on a bad setting, giving the reason but not the value', async () => {
  const wrong = Buffer.alloc(31, 7).toString('base64');
  const { captured, exited } = startProcess({ PILLARS_KEK_B64: wrong });
  assert.equal(await exited, 78);
  assert.match(captured.output, /PILLARS_KEK_B64 holds 31 bytes/u);
  assert.ok(!captured.output.includes(wrong));
});

test('restarts with one intact key after being killed at any point in its first start', async () => {
  const stateDir = path.join(kms.dir, 'killed-state');
  for (const ms of [150, 250, 350]) {
    const { child, exited } = startProcess({ KMS_STATE_DIR: stateDir });
    await delay(ms);
    child.kill('SIGKILL');
    await exited;
  }
  const { child, captured, exited } = startProcess({ KMS_STATE_DIR: stateDir });
  await waitFor('the ready line', () => findReadyUrl(captured.output));
  child.kill('SIGTERM');
  assert.equal(await exited, 0);
});
