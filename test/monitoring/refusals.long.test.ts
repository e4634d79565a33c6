import assert from 'node:assert/strict';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import { runAsOnTerminal } from '@colonnade/test-support/cli/in-process';
import { areGenerationsIdle } from '@colonnade/test-support/generations-idle';
import { createHealthClient } from '@colonnade/test-support/health';
import {
  IF_MATCH_ANY,
  type JsonRow,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';

const LONG_WAIT = { limitMs: 120_000, everyMs: 500 };
const SHORTEST_EXPIRY = { expires_in_s: 60 };

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const world = resources.use(await startTestStack({ env: { MINIONS_PER_MASTER: '10' } }));
const { stack } = world;
const admin = { token: stack.secrets.adminToken, url: stack.api.url };
const bridge = world.bridge(await world.addMaster('lab'));
const { fetchProblemText, fetchWarningText, waitForFinding } = createHealthClient(admin.url, admin.token);

const waitUntilPasses = (description: string, assertion: () => Promise<unknown>) =>
  waitFor(description, () => assertion().then(() => true), LONG_WAIT);
const waitForWarning = (line: RegExp) =>
  waitUntilPasses(String(line), async () => assert.match(await fetchWarningText(), line));
const waitUntilCleared = (line: RegExp) =>
  waitUntilPasses(`no ${line}`, async () =>
    assert.doesNotMatch((await fetchProblemText()) + (await fetchWarningText()), line),
  );
const isServed = async (minionId: string, pillarenv = 'auto') =>
  (await bridge.requestPillar({ minionId, pillarenv })).ok;
const waitUntilServed = (id: string) => waitFor(`a pillar for ${id}`, () => isServed(id), LONG_WAIT);
const env = { HOME: stack.dir, COLONNADE_URL: admin.url, COLONNADE_TOKEN: admin.token };
const run = (line: string) => runAsOnTerminal(line.split(' '), { env, cwd: stack.dir });
const readMinion = (id: string) => sendOk(admin, `GET /masters/lab/minions/${id}`);

// These expire while the first tests run.
const sender = await sendOk(admin, 'POST /tokens', {
  sub: 'sender',
  inventories_of: 'lab',
  ...SHORTEST_EXPIRY,
});
const idle = await sendOk(admin, 'POST /tokens', { sub: 'idle', roles: ['viewer'], ...SHORTEST_EXPIRY });
const enrolled = await sendOk(admin, 'POST /masters/lab/enrolments', SHORTEST_EXPIRY);
const identity = await sendOk({ ...admin, token: String(enrolled.token) }, 'POST /identity/enrol');
for (let count = 0; count < 12; count++) await sendOk(admin, 'POST /masters/lab/enrolments', SHORTEST_EXPIRY);
await sendOk(admin, 'POST /masters/lab/tokens', { token_lifetime_s: 60 });
const last = await sendOk(admin, 'POST /masters/lab/enrolments', SHORTEST_EXPIRY);
const waitUntilExpired = () =>
  waitFor('the tokens to expire', async () => Date.now() > Date.parse(String(last.expires_at)), LONG_WAIT);

test('minions that register together are current', async () => {
  // Without hook-runner, all of them end up in one generation.
  await stack.hooks.kill('SIGTERM');
  for (let index = 1; index <= 7; index++) await waitUntilServed(`web-${index}`);
  await stack.hooks.restart();
  await waitFor('a generation', async () => (await run('generation run --wait')).code === 0, LONG_WAIT);
  await waitUntilPasses('their states', async () => {
    assert.ok(await areGenerationsIdle(world.api));
    const states = ((await sendOk(admin, 'GET /minions')).items as JsonRow[]).map(({ state }) => state);
    assert.deepEqual(states, Array(7).fill('current'));
  });
});

test('asking for a canceled task does not fail the minion', async () => {
  await sendOk(admin, 'POST /tasks/templates', { id: 'deploy', name: 'Deploy', schema: { type: 'object' } });
  const minions = [{ master: 'lab', minion_id: 'web-1' }];
  const { id } = await sendOk(admin, 'POST /tasks', { tpl_id: 'deploy', minions, pillars: [] });
  assert.ok(await isServed('web-1', `auto,task:${id}`));
  await sendOk(admin, `POST /tasks/${id}/state`, { state: 'cancelled' });
  assert.equal(await isServed('web-1', `auto,task:${id}`), false);
  assert.ok(await isServed('web-2', 'base'));
  await waitUntilPasses('a later request', async () =>
    assert.equal((await readMinion('web-2')).last_pillarenv, 'base'),
  );
  assert.equal((await readMinion('web-1')).error, undefined);
});

test('a master that fills up is a warning, and a host that it refuses is a problem until it registers', async () => {
  assert.doesNotMatch(await fetchWarningText(), /MINIONS_PER_MASTER/u);
  for (const id of ['web-8', 'web-9', 'web-10']) {
    await waitUntilServed(id);
    await waitForWarning(/master lab has \d+ of its 10 minions.*minion delete/u);
  }
  assert.equal(await isServed('late'), false);
  await waitForFinding(
    'unregistered',
    /lab get no pillar\. late: the master has 10 minions.*MINIONS_PER_MASTER/u,
  );
  await sendOk(admin, 'DELETE /masters/lab/minions/web-10', undefined, IF_MATCH_ANY);
  await waitUntilServed('late');
  await waitUntilCleared(/\blate\b/u);
});

test('a host that its master is set to refuse is a warning', async () => {
  const strict = world.bridge(await world.addMaster('strict'));
  await sendOk(admin, 'PUT /masters/strict', { envs: [], on_unknown_minion: 'refuse' }, IF_MATCH_ANY);
  await waitUntilPasses('the warning', async () => {
    await strict.requestPillar({ minionId: 'stranger', pillarenv: 'auto' });
    assert.match(await fetchWarningText(), /stranger: .*minion set strict/u);
  });
  assert.doesNotMatch(await fetchProblemText(), /stranger/u);
  await createEstateWriter(world.api).minion('strict', 'stranger', []);
  await waitUntilCleared(/stranger/u);
});

test('a deletion hook whose command is missing is a problem, but a veto is not', async () => {
  const hook = path.join(stack.hooksDir, 'node-pre-deletion', '10-cmdb');
  await mkdir(path.dirname(hook), { recursive: true });
  const refuseWith = async (script: string, id: string) => {
    await writeFile(hook, script, { mode: 0o755 });
    assert.equal(
      (await sendAs(admin, `DELETE /masters/lab/minions/${id}`, undefined, IF_MATCH_ANY)).status,
      409,
    );
  };
  await refuseWith('#!/bin/sh\nno-such-command\n', 'web-3');
  await waitForFinding('hook', /10-cmdb failed.*web-3 on lab: exit code 127/u);
  await refuseWith('#!/bin/sh\nexit 1\n', 'web-4');
  await waitUntilCleared(/10-cmdb/u);
  await refuseWith('#!/no/such/shell\n', 'web-5');
  await waitForFinding('hook', /10-cmdb failed.*web-5 on lab/u);
  await rm(hook);
  await waitUntilCleared(/10-cmdb/u);
});

test('an expired token is a problem only if it is presented, and until it is deleted', async () => {
  await waitUntilExpired();
  for (const token of [`col_${idle.id}_${'A'.repeat(43)}`, String(sender.token)])
    assert.equal((await sendAs({ ...admin, token }, 'GET /whoami')).status, 401);
  await waitForFinding('expired_token', /of sender has expired.*master lab.*inventory_token_file/u);
  assert.doesNotMatch(await fetchProblemText(), /of idle/u);
  await sendOk(admin, `DELETE /tokens/${sender.id}`);
  await waitUntilCleared(/of sender/u);
});

test('expired tokens and unused enrollments give up their places, and an enrolled host keeps its own', async () => {
  await waitUntilExpired();
  assert.doesNotMatch(await fetchWarningText(), /16 tokens/u);
  await sendOk(admin, 'POST /masters/lab/enrolments');
  await sendOk({ ...admin, token: String(identity.token) }, 'POST /identity/renew');
  await waitUntilPasses('the last uses', async () => {
    const { output } = await run('master get lab');
    assert.match(
      output,
      /LAST USED.*\n\S+ +token +\w.* {2}\w.*\n\S+ +identity +never +\w.*\n\S+ +enrollment +\w.* -\n$/u,
    );
  });
  for (let count = 3; count < 16; count++) await sendOk(admin, 'POST /masters/lab/tokens');
  assert.equal((await sendAs(admin, 'POST /masters/lab/tokens')).status, 409);
  await waitForWarning(/master lab has 16 of its 16 tokens/u);
});
