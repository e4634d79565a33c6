import assert from 'node:assert/strict';
import { chmod, mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { areGenerationsIdle } from '@colonnade/test-support/generations-idle';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain, type Value } from '@colonnade/value';

const MASTER = 'east';

describe('when pillars change', () => {
  let world: TestStack;
  let estate: ReturnType<typeof createEstateWriter>;
  before(async () => {
    world = await startTestStack({
      mergers: 2,
      env: { GENERATION_DEBOUNCE_MS: '50', HOOKS_GRACE_MS: '100' },
    });
    estate = createEstateWriter(world.api);
    await world.addMaster(MASTER);
    await estate.collection('web');
    await estate.minion(MASTER, 'web-1', ['web']);
    await estate.minion(MASTER, 'db-1', []);
  });
  after(() => world[Symbol.asyncDispose]());

  const getStateDir = () => path.join(world.stack.dir, 'hooks');
  const read = async (minion: string, folder = 'rules') => {
    const file = path.join(getStateDir(), 'share', MASTER, minion, folder, 'pillar.json');
    return JSON.parse(await readFile(file, 'utf8').catch(() => 'null')) as Record<string, unknown> | null;
  };
  const readInfo = (name: string) =>
    readFile(path.join(getStateDir(), 'policy-generation-info', name), 'utf8');
  const addHook = async (event: string, name: string, script: string) => {
    const file = path.join(world.stack.hooksDir, event, name);
    await mkdir(path.dirname(file), { recursive: true });
    await writeFile(file, `#!/bin/sh\n${script}\n`);
    await chmod(file, 0o755);
    return file;
  };
  /** The info files are written at the end of a generation, after the policies take effect. */
  const waitForInfo = (name: string, pattern: RegExp) =>
    waitFor(`${pattern} in ${name}`, async () => pattern.test(await readInfo(name)));
  const waitForValue = (minion: string, name: string, value: unknown) =>
    waitFor(`${name} of ${minion}`, async () => (await read(minion))?.[name] === value, { limitMs: 90_000 });
  /** A generation for an earlier change would pick up the next change too, and leave an empty generation behind. */
  const waitUntilIdle = () => waitFor('the generations to end', () => areGenerationsIdle(world.api));
  const readInode = async (minion: string) =>
    (await stat(path.join(getStateDir(), 'share', MASTER, minion, 'rules'))).ino;

  test('each minion has its policies, in which secrets stay encrypted', async () => {
    await estate.pillar({ tgt_type: 'root' }, 'motd', 'hello');
    await estate.pillar({ tgt_type: 'collection', collection_id: 'web' }, 'key', 'S3CRET', true);
    await waitForValue('db-1', 'motd', 'hello');
    const policies = await waitFor('the secret', async () => {
      const current = await read('web-1');
      return current?.key === undefined ? undefined : current;
    });
    assert.equal(policies.motd, 'hello');
    assert.ok(!JSON.stringify(policies).includes('S3CRET'));
    assert.deepEqual(Object.keys(policies.key as object), ['$enc']);
    assert.equal((await read('db-1'))?.key, undefined);
  });

  test('only the affected minions are written, and their old policies are kept', async () => {
    const { pid } = await estate.pillar(
      { tgt_type: 'minion', minion_id: 'web-1', master: MASTER },
      'own',
      'a',
    );
    await waitForValue('web-1', 'own', 'a');
    const before = await readInode('db-1');
    await waitUntilIdle();
    await estate.update(pid, 'b');
    await waitForValue('web-1', 'own', 'b');
    assert.equal((await read('web-1', 'rules.archive'))?.own, 'a');
    assert.equal(await readInode('db-1'), before);
    await waitForInfo(
      'last-updated-nodeids',
      /^# .*\nRUDDER_UPDATED_POLICY_SERVER_IDS=\(\)\nRUDDER_UPDATED_NODE_IDS=\('web-1'\)\nRUDDER_NODE_IDS=\('web-1'\)\n$/u,
    );
    // This pillar changes nothing for web-1, whose own value overrides it.
    await estate.pillar({ tgt_type: 'root' }, 'own', 'root');
    await waitForValue('db-1', 'own', 'root');
    await waitForInfo('last-updated-nodeids', /RUDDER_NODE_IDS=\('db-1'\)/u);
  });

  test('a refusal by a node-ready hook keeps the old policies of that minion only, and fails the generation', async () => {
    const check = await addHook(
      'policy-generation-node-ready',
      '10-check',
      `[ "$RUDDER_NODE_ID" != web-1 ] || { grep -q bad "$RUDDER_POLICIES_DIRECTORY_NEW/pillar.json" && exit 4; }; exit 0`,
    );
    const failedFile = path.join(world.stack.dir, 'failed');
    const mail = await addHook(
      'policy-generation-failed',
      '10-tell',
      `cp "$RUDDER_ERROR_MESSAGE_PATH" ${failedFile}`,
    );
    await waitUntilIdle();
    await estate.pillar({ tgt_type: 'root' }, 'state', 'bad');
    await waitForValue('db-1', 'state', 'bad');
    const message = await waitFor('the failure', () => readFile(failedFile, 'utf8'));
    assert.match(
      message,
      /^# The generation of .* failed\n1 minion keeps its old policies\neast\/web-1: 10-check: exit code 4\n$/u,
    );
    assert.equal((await read('web-1'))?.state, undefined);
    await assert.rejects(stat(path.join(getStateDir(), 'share', MASTER, 'web-1', 'rules.new')));
    await rm(check);
    await rm(mail);
  });

  test('a requested generation retries refused minions, and with "all" it writes every minion', async () => {
    await world.api.call('POST', '/generations');
    await waitForValue('web-1', 'state', 'bad');
    const before = await readInode('db-1');
    await world.api.call('POST', '/generations', fromPlain({ all: true }));
    await waitFor('new folders', async () => (await readInode('db-1')) !== before);
    const ids = await waitFor('the list', async () => {
      const text = await readInfo('last-updated-nodeids');
      return text.includes("'web-1'") && text.includes("'db-1'") ? text : undefined;
    });
    assert.ok(ids);
  });

  test('when a runner is killed, the next one finishes its generation, and no minion has a partial policy', async () => {
    const startedFile = path.join(world.stack.dir, 'started');
    const hang = await addHook('policy-generation-node-ready', '10-hang', `echo > ${startedFile}; sleep 600`);
    await estate.pillar({ tgt_type: 'root' }, 'after', 'kill');
    await waitFor('a hook', () => stat(startedFile));
    await world.stack.hooks.kill('SIGKILL');
    for (const minion of ['web-1', 'db-1']) assert.equal((await read(minion))?.after, undefined);
    await rm(hang);
    await world.stack.hooks.restart();
    for (const minion of ['web-1', 'db-1']) await waitForValue(minion, 'after', 'kill');
  });

  test('changes made while the mergers and NATS were down are generated once they are back', async () => {
    const { mergers, nats } = world.stack;
    for (const merger of mergers) await merger.kill('SIGKILL');
    await estate.pillar({ tgt_type: 'root' }, 'meanwhile', 1n);
    await nats.kill('SIGKILL');
    await nats.restart();
    for (const merger of mergers) await merger.restart();
    for (const minion of ['web-1', 'db-1']) await waitForValue(minion, 'meanwhile', 1);
  });

  test('an import regenerates the affected minions, and moving a pillar or a minion regenerates both sides', async () => {
    const before = await readInode('db-1');
    const records = [
      { kind: 'pillar', tgt_type: 'collection', collection_id: 'web', name: 'imported', value: 1 },
      { kind: 'pillar', tgt_type: 'minion', master: MASTER, minion_id: 'web-1', name: 'moves', value: 'x' },
    ];
    const body = new Blob(records.map((record) => `${JSON.stringify(record)}\n`)).stream();
    const headers = { 'content-type': 'application/x-ndjson' };
    await (await world.api.stream('POST', '/import', { body, headers })).bytes();
    await waitForValue('web-1', 'imported', 1);
    assert.equal((await read('web-1'))?.moves, 'x');
    assert.equal(await readInode('db-1'), before);
    const searchResponse = await world.api.call('POST', '/pillars/search', fromPlain({ name: 'moves' }));
    const { pid, etag } = (
      toPlain(searchResponse.value as Value) as { items: { pid: string; etag: string }[] }
    ).items[0] as { pid: string; etag: string };
    const target = fromPlain({ tgt_type: 'minion', master: MASTER, minion_id: 'db-1' });
    const moved = await world.api.call('POST', `/pillars/${pid}/move`, target, { 'if-match': etag });
    await waitForValue('db-1', 'moves', 'x');
    await waitForValue('web-1', 'moves', undefined);
    const renamed = { 'if-match': moved.headers.get('etag') ?? '' };
    await world.api.call('POST', `/pillars/${pid}/rename`, fromPlain({ name: 'renamed' }), renamed);
    await waitForValue('db-1', 'renamed', 'x');
    assert.equal((await read('db-1'))?.moves, undefined);
    await world.addMaster('west');
    const url = `/masters/${MASTER}/minions/db-1`;
    const currentEtag = (await world.api.call('GET', url)).headers.get('etag') ?? '';
    await world.api.call('POST', `${url}/move`, fromPlain({ master: 'west' }), { 'if-match': currentEtag });
    await waitFor('its policies at the other master', async () => {
      const file = path.join(getStateDir(), 'share', 'west', 'db-1', 'rules', 'pillar.json');
      return JSON.parse(await readFile(file, 'utf8').catch(() => '{}')).renamed === 'x';
    });
    await waitFor('the old folder to be gone', async () =>
      stat(path.join(getStateDir(), 'share', MASTER, 'db-1')).then(
        () => false,
        () => true,
      ),
    );
  });

  test('a deleted minion keeps its folder until its hooks finish, even during a full generation', async () => {
    await estate.minion(MASTER, 'gone-2', []);
    await waitForValue('gone-2', 'motd', 'hello');
    const resolvePath = (name: string) => path.join(world.stack.dir, name);
    const script = `: > ${resolvePath('asked')}; while [ ! -e ${resolvePath('go')} ]; do sleep 0.02; done
      test -e "$RUDDER_POLICIES_DIRECTORY_CURRENT/pillar.json" && echo there > ${resolvePath('found')}; exit 0`;
    const inspectHook = await addHook('node-post-deletion', '10-look', script);
    const before = new Date().toISOString();
    const url = `/masters/${MASTER}/minions/gone-2`;
    const etag = (await world.api.call('GET', url)).headers.get('etag') ?? '';
    await world.api.call('DELETE', url, undefined, { 'if-match': etag });
    await waitFor('the hook', () => stat(resolvePath('asked')));
    // This change's hooks wait for the deletion's hooks to finish, but its generation does not.
    await estate.pillar({ tgt_type: 'root' }, 'beside', 'a deletion');
    await waitFor('a generation of everybody', async () => {
      const { value } = await world.api.call('GET', '/generations?limit=1');
      const { items } = toPlain(value as Value) as { items: { id: string; updated_count: number }[] };
      return items.some(({ id, updated_count }) => id > before && updated_count > 0);
    });
    await writeFile(resolvePath('go'), '');
    await waitFor('what it found', () => readFile(resolvePath('found'), 'utf8'));
    await waitFor('the folder to be gone', async () =>
      stat(path.join(getStateDir(), 'share', MASTER, 'gone-2')).then(
        () => false,
        () => true,
      ),
    );
    await rm(inspectHook);
  });

  test('a deleted minion no longer has policies', async () => {
    await estate.minion(MASTER, 'gone-1', []);
    await waitForValue('gone-1', 'motd', 'hello');
    const url = `/masters/${MASTER}/minions/gone-1`;
    const etag = (await world.api.call('GET', url)).headers.get('etag') ?? '';
    await world.api.call('DELETE', url, undefined, { 'if-match': etag });
    await waitFor('the folder to be gone', async () =>
      stat(path.join(getStateDir(), 'share', MASTER, 'gone-1')).then(
        () => false,
        () => true,
      ),
    );
  });
});
