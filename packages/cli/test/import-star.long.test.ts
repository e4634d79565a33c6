// `'*'` in an imported pillar tree. Each test builds on the previous one.
import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import type { BridgeClient } from '@colonnade/embedded';
import { getStackEnv } from '@colonnade/test-support/cli/harness';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { fromPlain, toPlain } from '@colonnade/value';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const dir = resources.use(await tempDir('star'));
const world = resources.use(await startTestStack());
const write = createEstateWriter(world.api);
const east = world.bridge(await world.addMaster('east'));
let west: BridgeClient;

const colonnade = (line: string, stdin = '') =>
  runInProcess(line.split(' '), { env: { HOME: dir.path, ...getStackEnv(world) }, cwd: dir.path, stdin });

async function importTree(master: string, common: string, options = '') {
  await mkdir(path.join(dir.path, 'tree'), { recursive: true });
  const files = { top: "base: {'*': [common], 'web*': [web]}", common, web: 'role: web' };
  for (const [name, text] of Object.entries(files))
    await writeFile(path.join(dir.path, `tree/${name}.sls`), text);
  return await colonnade(
    `import --salt-tree tree --master ${master} --collection web*=00-web --secret *pin --yes${options}`,
  );
}

async function assertImported(...args: Parameters<typeof importTree>): Promise<string> {
  const { code, stdout, stderr } = await importTree(...args);
  assert.equal(code, 0, stdout + stderr);
  return stderr;
}

async function readPillar(bridge: BridgeClient, minionId: string, pillarenv = 'auto') {
  const reply = await bridge.requestPillar({ minionId, pillarenv });
  assert.ok(reply.ok);
  return toPlain(reply.pillar) as Record<string, unknown>;
}

const EARLIER_TREE = 'users: [ann]\npin: first';
const IN_BASE = { users: ['ann'], pin: 'rotated' };

test('with one master, a tree that is already in base keeps its values', async () => {
  await write.collection('00-web');
  await write.minion('east', 'db-1', []);
  await write.pillar({ tgt_type: 'root' }, 'colonnade_merge', fromPlain({ users: 'deep_append' }));
  await write.pillar({ tgt_type: 'root' }, 'users', fromPlain(IN_BASE.users));
  await write.pillar({ tgt_type: 'root' }, 'pin', IN_BASE.pin, true);
  assert.equal((await importTree('east', EARLIER_TREE)).code, 7);
  assert.deepEqual(await readPillar(east, 'db-1'), IN_BASE);
  assert.equal((await importTree('east', EARLIER_TREE, ' --replace-secrets')).code, 7);
  assert.deepEqual(await readPillar(east, 'db-1'), IN_BASE);
});

test('with one master, a new value never goes into base, and the steps in the error work', async () => {
  await write.pillar({ tgt_type: 'root' }, 'site', 'old');
  const tree = 'users: [ann]\nsite: new\nown_pin: mine';
  const { code, stderr } = await importTree('east', tree);
  assert.equal(code, 7);
  const [, steps = ''] = /base already has site, .*import again: (.*)/u.exec(stderr) ?? assert.fail(stderr);
  for (const step of steps.replace('NAME', 'site').split('; ')) {
    const [, stdin, line = ''] = /^(?:echo '(.*)' \| )?colonnade (.*)/u.exec(step) ?? [];
    assert.equal((await colonnade(line, stdin)).code, 0, step);
    assert.deepEqual(await readPillar(east, 'db-1'), { ...IN_BASE, site: 'old' });
  }
  const notes = await assertImported('east', tree);
  assert.match(notes, /base already has users.*--to-collection 0--east/u);
  assert.deepEqual(await readPillar(east, 'db-1'), { ...IN_BASE, site: 'new', own_pin: 'mine' });
});

test("it reaches the master's present and future minions below every other collection, and no other master", async () => {
  west = world.bridge(await world.addMaster('west'));
  await assertImported('east', 'users: [ann]\nrole: none\neast_pin: mine');
  const expected = { ...IN_BASE, site: 'new', own_pin: 'mine', role: 'none', east_pin: 'mine' };
  for (const minion of ['db-1', 'db-2']) assert.deepEqual(await readPillar(east, minion), expected);
  assert.deepEqual(await readPillar(east, 'web-1'), { ...expected, role: 'web' });
  for (const minion of ['web-1', 'new-1']) assert.deepEqual(await readPillar(east, minion, 'base'), expected);
  for (const env of ['auto', 'base']) assert.deepEqual(await readPillar(west, 'db-1', env), IN_BASE);
});

test('with several masters, a secret in base is neither hidden by accident nor replaced for the others', async () => {
  const refused = await importTree('east', EARLIER_TREE);
  assert.equal(refused.code, 7);
  assert.match(refused.stderr, /"pin" is already a secret in base/u);
  assert.partialDeepStrictEqual(await readPillar(east, 'db-1'), IN_BASE);
  const notes = await assertImported('east', EARLIER_TREE, ' --replace-secrets');
  assert.match(notes, /base also has pin, which the minions of other masters still get/u);
  assert.partialDeepStrictEqual(await readPillar(east, 'db-1'), { pin: 'first' });
  assert.deepEqual(await readPillar(west, 'db-1'), IN_BASE);
});

test('the advised move keeps the value for its master alone, also through another import', async () => {
  const moved = await colonnade('pillar move users --base --to-collection 0--east');
  assert.equal(moved.code, 0, moved.stderr);
  await assertImported('east', EARLIER_TREE, ' --replace-secrets');
  assert.deepEqual((await readPillar(east, 'db-1')).users, ['ann']);
  assert.equal((await readPillar(west, 'db-1')).users, undefined);
});

test('a secret field in base is not hidden by accident either', async () => {
  const outline = { password: { '!secret': 'rotated' } };
  await world.api.call('POST', '/pillars', fromPlain({ tgt_type: 'root', name: 'db_pin', outline }));
  const refused = await importTree('east', 'db_pin: {password: first}');
  assert.match(refused.stderr, /"db_pin" is already a secret in base/u);
  assert.partialDeepStrictEqual(await readPillar(east, 'db-1'), { db_pin: { password: 'rotated' } });
});
