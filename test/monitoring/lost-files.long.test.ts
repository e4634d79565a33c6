// Takes files away from a running installation, and then does only what Colonnade advises.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import type { HealthProblem } from '@colonnade/contracts';
import { getCliPath } from '@colonnade/test-support/bundles';
import { createHealthClient } from '@colonnade/test-support/health';
import { soakTest } from '@colonnade/test-support/soak-test';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { runInPipe } from '@colonnade/test-support/terminal';
import { waitFor } from '@colonnade/test-support/wait-for';

const LONG_WAIT = { limitMs: 120_000, everyMs: 2000 };

const world = await startTestStack();
after(() => world[Symbol.asyncDispose]());
const { stack, api } = world;
const { secrets } = stack;
const services = [stack.kms, stack.api, stack.sink, stack.hooks, ...stack.mergers];
const health = createHealthClient(stack.api.url, secrets.adminToken);
const env = {
  HOME: stack.dir,
  COLONNADE_URL: stack.api.url,
  COLONNADE_TOKEN: secrets.adminToken,
  COLONNADE_NATS_URL: stack.nats.url,
  COLONNADE_NATS_NKEY_FILE: secrets.busNkeyFiles.operator,
};
const colonnade = (...args: string[]) =>
  runInPipe([process.execPath, getCliPath(), ...args], { env, cwd: stack.dir });

const fetchHealthProblems = async () => (await health.fetchReport()).problems;
const fetchStatusProblems = async (): Promise<HealthProblem[]> =>
  JSON.parse((await colonnade('status', '--json')).stdout).problems;

/** Waits until exactly `count` processes report lost files, and returns their advice. */
function waitForAdvice(
  count: number,
  pattern = /(?:)/u,
  fetchProblems = fetchHealthProblems,
): Promise<string[]> {
  const read = async () => {
    const problems = (await fetchProblems()).filter(({ check }) => check === 'restart');
    const advice = problems.map(({ detail }) => detail);
    assert.equal(problems.filter(({ urgency }) => urgency === 'now').length, count, advice.join('\n'));
    assert.match(advice.join('\n'), pattern);
    return advice;
  };
  return waitFor(`${count} reports of lost files`, read, LONG_WAIT);
}

async function followAndRestart(advice: readonly string[]): Promise<void> {
  const mentionedServices = services.filter(({ pid }) => advice.join().includes(`"kill -USR2 ${pid}"`));
  assert.equal(mentionedServices.length, advice.length);
  for (const service of mentionedServices) await service.kill('SIGUSR2');
  await waitForAdvice(0);
  for (const service of mentionedServices) await service.restart();
}

/** Stores a secret, and returns a function that checks that it can still be read. */
async function storeSecret(name: string) {
  const { pid } = await createEstateWriter(api).pillar({ tgt_type: 'root' }, name, `value of ${name}`, true);
  return async () => {
    const { value } = await waitFor(name, () => api.call('POST', `/pillars/${pid}/reveal`), LONG_WAIT);
    assert.equal((value as { value: string }).value, `value of ${name}`);
  };
}

test('a renamed audit log is reported until it is moved to where health says', async () => {
  await storeSecret('audited');
  const isAuditListed = async () => (await colonnade('audit', 'list')).stdout.includes('audited');
  await waitFor('the record', isAuditListed, LONG_WAIT);
  await rename(stack.auditLog, `${stack.auditLog}.1`);
  await storeSecret('later');
  const { code, stderr } = await colonnade('audit', 'list');
  assert.match(stderr, /warning: 1 file of the audit log was moved or deleted/u);
  assert.equal(code, 0);
  const findLogPath = async () => /\/\S+audit-\S+\.log/u.exec(await health.fetchWarningText())?.[0];
  await rename(`${stack.auditLog}.1`, await waitFor('the warning', findLogPath, LONG_WAIT));
  await waitFor('the warning to end', async () => (await findLogPath()) === undefined, LONG_WAIT);
  assert.ok(await isAuditListed());
  assert.doesNotMatch((await colonnade('audit', 'list')).stderr, /moved or deleted/u);
  assert.equal((await colonnade('audit', 'verify', '--log', stack.auditLog)).code, 0);
});

test('deleted keys and credentials are written back, and secrets survive the restart', async () => {
  const version = path.join(stack.dir, 'kms/keyring/pillars/v000001.json');
  const logins = services.map(({ name }) => secrets.busNkeyFiles[name]);
  for (const file of [secrets.rootKeyFile, version, secrets.redisMergerPasswordFile, ...logins])
    await rm(file);
  const assertReadable = await storeSecret('meanwhile');
  await health.waitForFinding('restart', /root-key is missing/u);
  await followAndRestart(await waitForAdvice(services.length, /v000001\.json is missing/u));
  await assertReadable();
});

test('a deleted store is written back, including its last change', async () => {
  const assertReadable = await storeSecret('last');
  await rm(stack.storePath);
  assert.match((await colonnade('health')).stderr, /does not exist.*"colonnade status"/su);
  await followAndRestart(await waitForAdvice(1, /estate\.sqlite is missing/u, fetchStatusProblems));
  await assertReadable();
});

soakTest("an overwritten root key, the whole state folder and the store's log are recovered", async () => {
  const assertReadable = await storeSecret('everything');
  await writeFile(secrets.rootKeyFile, randomBytes(32).toString('base64'));
  await waitForAdvice(1, /root-key holds a different key/u);
  await rm(path.join(stack.dir, 'kms'), { recursive: true });
  await rm(`${stack.storePath}-wal`);
  const advice = await waitForAdvice(2, /has lost its -wal file/u, fetchStatusProblems);
  for (const file of [secrets.rootKeyFile, stack.storePath]) await rename(file, `${file}.aside`);
  await followAndRestart(advice);
  await assertReadable();
});

soakTest('once the state folder is written back, secrets are served without a restart', async () => {
  const bridge = world.bridge(await world.addMaster('lab'));
  const assertReadable = await storeSecret('served');
  await rename(path.join(stack.dir, 'kms'), path.join(stack.dir, 'kms.aside'));
  await waitForAdvice(1, /is missing/u, fetchStatusProblems);
  await stack.kms.kill('SIGUSR2');
  await waitForAdvice(0);
  await assertReadable();
  const isServed = async () => (await bridge.requestPillar({ minionId: 'web', pillarenv: 'auto' })).ok;
  await waitFor('a pillar', isServed, LONG_WAIT);
});
