import assert from 'node:assert/strict';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { createBundledCli, getStackEnv } from '@colonnade/test-support/cli/harness';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';

const CHECK_NAMES = '#!/bin/sh\n! grep -q colonnade: "$RUDDER_POLICIES_DIRECTORY_NEW/pillar.json"\n';
const REJECT_SHOP = '#!/bin/sh\n! grep -q shop "$RUDDER_POLICIES_DIRECTORY_NEW/colonnade-collections.json"\n';

test('COMPATIBILITY=0.4', async (t) => {
  await using world = await startTestStack({ env: { COMPATIBILITY: '0.4', GENERATION_DEBOUNCE_MS: '50' } });
  await using cli = await createBundledCli(getStackEnv(world));
  const run = async (line: string, expected = 0, env = {}) => {
    const { code, stdout, stderr } = await cli.pipe([...line.split(' '), '--json'], { env });
    assert.equal(code, expected, `${line}\n${stdout}${stderr}`);
    return stdout === '' ? undefined : JSON.parse(stdout);
  };
  const save = async (file: string, text: string) => {
    const target = path.resolve(cli.dir, file);
    await mkdir(path.dirname(target), { recursive: true });
    await writeFile(target, text, { mode: 0o755 });
  };
  const { hooksDir } = world.stack;
  const updated = path.join(cli.dir, 'updated');
  await save(`${hooksDir}/policy-generation-node-ready/20-names`, CHECK_NAMES);
  await save(
    `${hooksDir}/policy-generation-finished/20-note`,
    `#!/bin/sh\ncat "$COLONNADE_NODES_PATH" >>'${updated}'\n`,
  );
  const write = createEstateWriter(world.api);
  const bridge = world.bridge(await world.addMaster('east'));
  await run('master set east --serve generation');
  for (const id of ['web', 'eu']) await write.collection(id);
  await write.collection('shop', 'web');
  await write.pillar({ tgt_type: 'collection', tgt_id: 'web' }, 'motd', 'hello');
  await write.minion('east', 'web-1', ['web']);

  await t.test('hooks see only pillars, and a new membership is still refreshed and served', async () => {
    await run('generation run --wait');
    await save(updated, '');
    await write.minion('east', 'web-1', ['web', 'eu']);
    await waitFor('the refresh', async () => (await readFile(updated, 'utf8')).includes('east/web-1'));
    await run('generation run --wait');
    const reply = await bridge.requestPillar({ minionId: 'web-1', pillarenv: 'auto', ttlMs: 20_000 });
    assert.deepEqual(reply.ok && reply.collections, ['eu', 'web']);
  });

  await t.test('a membership that a hook rejects is not served', async () => {
    await save(`${hooksDir}/policy-generation-node-ready/30-no-shop`, REJECT_SHOP);
    await write.minion('east', 'web-1', ['shop', 'eu']);
    await run('generation run --all --wait', 5);
    const reply = await bridge.requestPillar({ minionId: 'web-1', pillarenv: 'auto', ttlMs: 20_000 });
    await write.minion('east', 'web-1', ['web', 'eu']);
    assert.deepEqual(reply.ok && reply.collections, ['eu', 'web']);
  });

  await t.test('a refactoring affects no minion', async () => {
    await run('pull estate');
    await save('estate/collections/web.yaml', 'pillars: {}');
    await save('estate/collections/shop.yaml', 'parent: web\npillars: {motd: hello}');
    await save('estate/minions/east/web-1.yaml', 'collections: [shop, eu]');
    const { changes, effects } = await run('plan estate');
    assert.ok(changes.some(({ kind }: { kind: string }) => kind === 'minion'));
    assert.deepEqual([effects.affected, effects.changes], [0, []]);
  });

  await run('token create lead --role editor --save lead');
  await run('review enable');
  await run('protection set web --collection web --approver lead');

  await t.test('a new membership is still held, and its approver is told', async () => {
    const line = 'minion add east web-1 --collection shop';
    await run(line, 5);
    const { id } = await run(`${line} --propose --reason Join`, 9);
    const { plan } = await run(`proposal get ${id}`);
    assert.equal(plan.effects.affected, 0);
    assert.match(plan.notes.join('\n'), /1 minion will join shop, which Salt can target: east\/web-1\./u);
    await run(`proposal apply ${id}`, 5);
  });

  await t.test('a move is a deletion and a creation, before and after it is applied', async () => {
    const formatChanges = ({ changes }: { changes: Record<string, string>[] }) =>
      changes.map((row) => `${row.op} ${row.scope} ${row.path}`);
    const { id } = await run('pillar move motd --collection web --to-base --propose --reason Share', 9);
    const open = await run(`proposal get ${id}`);
    await run(`proposal approve ${id} --apply --yes`, 0, {
      COLONNADE_TOKEN_FILE: path.join(cli.dir, 'lead/token'),
    });
    const applied = await run(`proposal get ${id}`);
    for (const view of [open, open.plan, applied, applied.written])
      assert.deepEqual(formatChanges(view), ['delete collection web motd (move)', 'create base motd (move)']);
  });
});
