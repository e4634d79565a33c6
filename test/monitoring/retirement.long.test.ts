import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import { runAsOnTerminal, runInProcess } from '@colonnade/test-support/cli/in-process';
import { seedFleetHistory } from '@colonnade/test-support/fleet-history';
import {
  assertRefused,
  createToken,
  IF_ABSENT,
  IF_MATCH_ANY,
  type JsonRow,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';

const GONE_MINIONS = ['gone', 'owner', 'protected', 'vetoed', 'zombie'];
const ALL_MINIONS = [...GONE_MINIONS, 'live', 'off', 'rebuilt', 'recent'].sort();

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const world = resources.use(await startTestStack());
const { stack } = world;
const admin = { token: stack.secrets.adminToken, url: stack.api.url };
const estate = createEstateWriter(world.api);
const env = { HOME: stack.dir, COLONNADE_URL: admin.url, COLONNADE_TOKEN: admin.token };
const runPiped = (line: string) => runInProcess(line.split(' '), { env, cwd: stack.dir });
const runInteractive = (line: string, typed?: string) =>
  runAsOnTerminal(line.split(' '), { env, cwd: stack.dir, typed });

async function list(options = ''): Promise<unknown[]> {
  const { code, stdout, stderr } = await runPiped(`minion list lab --json ${options}`.trim());
  assert.equal(code, 0, stderr);
  return JSON.parse(stdout).items.map(({ id }: JsonRow) => id);
}

async function listDeleted(): Promise<string[]> {
  const remaining = await list();
  return ALL_MINIONS.filter((id) => !remaining.includes(id));
}

await world.addMaster('lab');
await estate.collection('prod');
for (const id of ALL_MINIONS) await estate.minion('lab', id, id === 'protected' ? ['prod'] : []);
await estate.pillar({ tgt_type: 'minion', minion_id: 'owner', master: 'lab' }, 'own', 1n);
await createToken(admin, 'lead', 'viewer');
await sendOk(admin, 'PUT /protections/prod', { collection: 'prod', approvers: ['lead'] }, IF_ABSENT);
const hook = path.join(stack.hooksDir, 'node-pre-deletion', '10-veto');
await mkdir(path.dirname(hook), { recursive: true });
await writeFile(hook, '#!/bin/sh\n[ "$RUDDER_NODE_ID" != vetoed ]\n', { mode: 0o755 });
await seedFleetHistory(stack.storePath, 'lab', [
  { daysAgo: 50, keys: ALL_MINIONS, served: ALL_MINIONS },
  { daysAgo: 40, keys: ALL_MINIONS.filter((id) => !GONE_MINIONS.includes(id)) },
  { daysAgo: 0, keys: ['live', 'off'], newKeys: ['rebuilt'], served: ['live', 'rebuilt'] },
]);

test('gone, re-keyed and unseen minions can be listed, and piped columns stay the same', async () => {
  const gone = [...GONE_MINIONS, 'recent'].sort();
  const states = '--state current,behind,unknown';
  assert.deepEqual(await list('--gone'), gone);
  assert.deepEqual(await list('--rekeyed'), ['rebuilt']);
  assert.deepEqual(await list('--unseen 30d --not-gone'), ['off']);
  assert.deepEqual(await list('--unseen 8w'), []);
  assert.deepEqual(await list(states), ALL_MINIONS);
  assert.deepEqual(await list(`${states} --not-gone`), ['live', 'off', 'rebuilt']);
  assert.match((await runPiped('minion list')).stdout, /^MASTER +ID +COLLECTIONS +REGISTERED BY +BY RULE\n/u);
  assert.doesNotMatch((await runPiped(`minion list ${states}`)).stdout, /\(gone\)|KEY/u);
  assert.match(
    (await runInteractive('minion list')).output,
    /rebuilt .*\(re-keyed\).*\n.*recent .*\(gone\)/u,
  );
  assert.match((await runPiped('minion get lab gone')).stdout, /\nkey_gone_since +20/u);
});

test('nothing is deleted by a preview, a mistake or a declined question', async () => {
  for (const [options, expectedCode, expectedOutput] of [
    ['--unseen 30d --dry-run --yes', 0, /5 of 7 minions would be deleted/u],
    ['--unseen 45d --yes', 0, /0 of 7 minions deleted/u],
    ['--unseen 30d', 2, /add --yes/u],
    ['lab --yes', 2, /name either/u],
    ['--gone --yes', 2, /--unseen 30d/u],
    ['--unseen 30 --yes', 2, /not a span/u],
    ['--unseen 0d --yes', 2, /not a span/u],
    ['lab live --unseen 30d --yes', 2, /name either/u],
    ['lab live --dry-run --yes', 2, /need --unseen/u],
    ['--unseen 30d --yes --emergency --reason now', 2, /takes one minion/u],
    ['lba --unseen 30d --yes', 3, /master/u],
  ] as const) {
    const { code, stderr } = await runPiped(`minion delete ${options}`);
    assert.equal(code, expectedCode, `${options}: ${stderr}`);
    assert.match(stderr, expectedOutput, options);
  }
  assert.match(
    (await runInteractive('minion delete --unseen 30d', 'no\n')).output,
    /including 2 .*not confirmed/su,
  );
  assert.deepEqual(await listDeleted(), []);
});

test('--yes takes only minions that were gone all along, and spares protected and vetoed ones', async () => {
  await waitFor('hook-runner', () => sendOk(admin, 'GET /hooks'), { limitMs: 120_000 });
  const { code, stdout, stderr } = await runPiped('minion delete --unseen 30d --yes');
  assert.equal(code, 5, stderr);
  assert.match(stdout, /off .* keep +only unseen.*recent .* keep +key gone for less than 30d/su);
  assert.match(
    stderr,
    /kept lab\/owner: .*pillars.*\nkept lab\/protected: .*prod.*\nkept lab\/vetoed: .*10-veto/u,
  );
  assert.match(stderr, /2 of 7 minions deleted/u);
  await runInteractive('minion delete --unseen 30d --yes');
  await runInteractive('minion delete --unseen 30d --gone', 'yes\n');
  assert.deepEqual(await listDeleted(), ['gone', 'zombie']);
});

test('minions that are merely unseen are deleted after confirmation on a terminal', async () => {
  const { output } = await runInteractive('minion delete lab --unseen 30d', 'yes\n');
  assert.deepEqual(await listDeleted(), ['gone', 'off', 'recent', 'zombie'], output);
});

test('the minions of a silent master are kept', async () => {
  await world.addMaster('quiet');
  await estate.minion('quiet', 'web', []);
  await seedFleetHistory(stack.storePath, 'quiet', [{ daysAgo: 50, served: ['web'] }]);
  const { output } = await runInteractive('minion delete quiet --unseen 30d', 'yes\n');
  assert.match(output, /web .* keep +its master is silent\n0 of 1 minion deleted/u);
});

/** Adds a master whose minion `web` has been gone for 40 days. Returns a function that brings the host back. */
async function addRetiredHost(master: string) {
  await world.addMaster(master);
  await estate.minion(master, 'web', []);
  await seedFleetHistory(stack.storePath, master, [
    { daysAgo: 50, keys: ['other', 'web'], served: ['web'] },
    { daysAgo: 40, keys: ['other'] },
    { daysAgo: 0, keys: ['other'] },
  ]);
  return () => seedFleetHistory(stack.storePath, master, [{ daysAgo: 0, keys: ['other', 'web'] }]);
}

test('a host that comes back during its deletion hooks is kept', async () => {
  const bringBack = await addRetiredHost('slow');
  const flag = path.join(stack.dir, 'hook');
  await writeFile(hook, `#!/bin/sh\n: > ${flag}.began\nuntil [ -e ${flag}.end ]; do sleep 0.2; done\n`);
  const cleanup = runPiped('minion delete slow --unseen 30d --yes');
  await waitFor('the hook', () => existsSync(`${flag}.began`), { limitMs: 120_000 });
  await bringBack();
  await writeFile(`${flag}.end`, '');
  const { code, stderr } = await cleanup;
  assert.equal(code, 5, stderr);
  assert.match(stderr, /kept slow\/web: .*its Salt key/u);
  await sendOk(admin, 'GET /masters/slow/minions/web');
});

test('a proposed deletion keeps its condition until it is applied', async () => {
  const bringBack = await addRetiredHost('held');
  const propose = (days: number) =>
    sendAs(
      admin,
      `DELETE /masters/held/minions/web?propose=true&gone_s=${days * 86_400}`,
      undefined,
      IF_MATCH_ANY,
    );
  assertRefused(await propose(45), 409, /its Salt key/u);
  const apply = `proposal apply ${(await propose(30)).id} --yes`;
  await bringBack();
  assert.match((await runPiped(apply)).stderr, /its Salt key/u);
  await sendOk(admin, 'GET /masters/held/minions/web');
});

test("only an admin can reveal a deleted minion's generated value, which is audited", async () => {
  const bridge = world.bridge(await world.addMaster('vault'));
  await estate.collection('disks');
  const outline = { '!generate': { type: 'password', per: 'minion' } };
  await sendOk(admin, 'POST /pillars', {
    tgt_type: 'collection',
    collection_id: 'disks',
    name: 'luks',
    outline,
  });
  const joinAndFetch = async () => {
    await estate.minion('vault', 'db', ['disks']);
    const fetchPassword = async () => {
      const reply = await bridge.requestPillar({ minionId: 'db', pillarenv: 'auto' });
      assert.ok(reply.ok);
      return (reply.pillar as { luks: string }).luks;
    };
    return await waitFor('the password', fetchPassword, { limitMs: 120_000 });
  };
  const password = await joinAndFetch();
  assert.equal((await runPiped('minion delete vault db --yes')).code, 0);
  const [{ pid, name }] = JSON.parse((await runPiped('pillar deleted --json')).stdout).items;
  const reveal = `pillar reveal ${pid}`;
  assert.equal((await runPiped(reveal)).stdout, password);
  assert.match(
    (await runPiped(`pillar reveal ${name} --minion db --master vault`)).stderr,
    RegExp(reveal, 'u'),
  );
  assert.match((await runPiped(`pillar restore ${pid} --yes`)).stderr, RegExp(reveal, 'u'));
  const reader = await createToken(admin, 'reader', 'secret-reader');
  await assert.rejects(sendOk(reader, `POST /pillars/${pid}/reveal`), /only an admin/u);
  const isAudited = async () =>
    (await runPiped('audit list --resource pillars/reveal --json')).stdout.includes(name);
  await waitFor('the audit record', isAudited, { limitMs: 120_000, everyMs: 500 });

  assert.notEqual(await joinAndFetch(), password);
  assert.equal((await runPiped(reveal)).stdout, password);
  assert.equal((await runPiped(`pillar purge ${pid} --yes`)).code, 0);
  assert.equal((await runPiped(reveal)).code, 3);
});
