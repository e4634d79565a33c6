import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { decode, LIMITS, zCloudEvent } from '@colonnade/contracts';
import type { ApiClientResponse } from '@colonnade/embedded';
import {
  type ApiWorld,
  assertProblem,
  readStream,
  requireEtag,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { scanFolderForSecrets } from '@colonnade/test-support/secret-leaks';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';

describe('the history of a pillar', () => {
  let world: ApiWorld;
  let nameCount = 0;

  before(async () => {
    world = await startApiWorld({
      env: { LOG_LEVEL: 'trace', HISTORY_KEEP_VERSIONS: '3', HISTORY_RUN_MS: '0' },
    });
    for (const id of ['m1', 'm2']) await sendPlain(world.admin, 'POST', '/masters', { id });
  });
  after(() => world[Symbol.asyncDispose]());

  const nextName = () => {
    nameCount += 1;
    return `name-${nameCount}`;
  };
  const create = (name: string, value: unknown, overrides: object = {}) =>
    sendPlain(world.admin, 'POST', '/pillars', { tgt_type: 'root', name, value, ...overrides });
  const postAction = (pid: unknown, verb: string, body?: unknown, etag?: string, client = world.admin) =>
    sendPlain(
      client,
      'POST',
      `/pillars/${pid}/${verb}`,
      body,
      etag === undefined ? {} : { 'if-match': etag },
    );
  const put = (response: ApiClientResponse, value: unknown) =>
    sendPlain(
      world.admin,
      'PUT',
      `/pillars/${getPid(response)}`,
      { value },
      { 'if-match': requireEtag(response) },
    );
  const remove = (response: ApiClientResponse) =>
    world.admin.send('DELETE', `/pillars/${getPid(response)}`, undefined, {
      'if-match': requireEtag(response),
    });
  const get = async (path: string, client = world.admin) => client.send('GET', path);
  const getPid = (response: ApiClientResponse) => toPlainBody(response).pid as string;
  const getClock = (response: ApiClientResponse) => Number(toPlainBody(response).clock);
  const reveal = async (pid: unknown) => toPlainBody(await postAction(pid, 'reveal')).value;
  const putMinion = (master: string, id: string, collections: string[] = []) =>
    sendPlain(
      world.admin,
      'PUT',
      `/masters/${master}/minions/${id}`,
      { collections },
      { 'if-none-match': '*' },
    );
  const fetchOps = async (pid: unknown) => {
    const { items } = toPlainBody(await get(`/pillars/${pid}/versions`));
    return (items as { op: string; name: string; value: unknown }[]).map(({ op, name, value }) => [
      op,
      name,
      value,
    ]);
  };
  const restoreDeleted = (pid: unknown, tick: number) =>
    sendPlain(world.admin, 'POST', `/pillars/${pid}/restore`, { tick }, { 'if-none-match': '*' });

  test('shows one version of a plain pillar, and the diff between two', async () => {
    const created = await create(nextName(), { a: [1, 2], gone: 'x' });
    const changed = await put(created, { a: [1, 2.5], new: null });
    const pid = getPid(created);
    const version = toPlainBody(await get(`/pillars/${pid}/versions/${getClock(created)}`));
    assert.deepEqual(
      [version.value, version.op, version.pillarenv],
      [{ a: [1, 2], gone: 'x' }, 'create', 'base'],
    );
    assertProblem(await get(`/pillars/${pid}/versions/1`), 404, 'not_found');
    assertProblem(await get(`/pillars/${pid}/versions/x`), 422, 'unprocessable');
    const diff = toPlainBody(await get(`/pillars/${pid}/diff?from=${getClock(created)}`));
    assert.deepEqual(diff.changes, [
      { path: '/a/1', before: 2, after: 2.5 },
      { path: '/gone', before: 'x' },
      { path: '/new', after: null },
    ]);
    assert.deepEqual([diff.value_changed, (diff.to as { clock: number }).clock], [true, getClock(changed)]);
    const reverseDiff = toPlainBody(
      await get(`/pillars/${pid}/diff?from=${getClock(changed)}&to=${getClock(created)}`),
    );
    assert.deepEqual((reverseDiff.changes as unknown[])[0], { path: '/a/1', before: 2.5, after: 2 });
    assertProblem(await get(`/pillars/${pid}/diff?from=1`), 422, 'unprocessable', 'from');
    assertProblem(await get('/pillars/nothing/diff?from=1'), 404, 'not_found');
  });

  test('a diff of secrets reveals only whether the ciphertext changed', async () => {
    const created = await create(nextName(), 'hidden-value-0001', { is_secret: true });
    const pid = getPid(created);
    const replaced = await postAction(pid, 'replace', { value: 'hidden-value-0002' }, requireEtag(created));
    const diff = await get(`/pillars/${pid}/diff?from=${getClock(created)}&to=${getClock(replaced)}`);
    const emptyDiff = await get(`/pillars/${pid}/diff?from=${getClock(created)}&to=${getClock(created)}`);
    assert.deepEqual([toPlainBody(diff).value_changed, toPlainBody(diff).changes], [true, []]);
    assert.equal(toPlainBody(emptyDiff).value_changed, false);
    assert.ok(!JSON.stringify([toPlainBody(diff), toPlainBody(emptyDiff)]).includes('ct_b64'));
  });

  test('an editor can replace a secret under the same pid, and a restore brings back the old value', async () => {
    const created = await create(nextName(), 'old-secret', { is_secret: true });
    const pid = getPid(created);
    const editor = await world.createClient(['editor']);
    assertProblem(await postAction(pid, 'replace', { value: 'x' }), 428, 'precondition_required');
    const replaced = await postAction(pid, 'replace', { value: 'new-secret' }, requireEtag(created), editor);
    assert.deepEqual(
      [replaced.status, toPlainBody(replaced).value],
      [200, '*******'],
      JSON.stringify(toPlainBody(replaced)),
    );
    assert.equal(await reveal(pid), 'new-secret');
    assertProblem(
      await postAction(pid, 'replace', { value: 'x' }, requireEtag(created)),
      412,
      'precondition_failed',
    );
    const restored = await postAction(
      pid,
      'restore',
      { tick: getClock(created) },
      requireEtag(replaced),
      editor,
    );
    assert.equal(restored.status, 200, JSON.stringify(toPlainBody(restored)));
    assert.equal(await reveal(pid), 'old-secret');
    const plainPillar = await create(nextName(), 1);
    assertProblem(
      await postAction(getPid(plainPillar), 'replace', { value: 2 }, requireEtag(plainPillar)),
      409,
      'conflict',
    );
    assertProblem(
      await postAction(pid, 'replace', { value: { $enc: 1 } }, requireEtag(restored)),
      422,
      'value_invalid',
    );
  });

  test('a deleted pillar is restored under its original pid, with a new ETag', async () => {
    const name = nextName();
    const created = await create(name, 'first');
    const changed = await put(created, 'second');
    const pid = getPid(created);
    assert.equal((await remove(changed)).status, 204);
    assertProblem(
      await postAction(pid, 'restore', { tick: getClock(created) }),
      428,
      'precondition_required',
    );
    assertProblem(
      await postAction(pid, 'restore', { tick: getClock(created) }, requireEtag(created)),
      412,
      'precondition_failed',
    );
    const restored = await restoreDeleted(pid, getClock(created));
    assert.deepEqual(
      [restored.status, toPlainBody(restored).value, toPlainBody(restored).pid, toPlainBody(restored).name],
      [200, 'first', pid, name],
    );
    assert.ok(![requireEtag(created), requireEtag(changed)].includes(requireEtag(restored)));
    assert.deepEqual(
      (await fetchOps(pid)).map(([op]) => op),
      ['create', 'update', 'delete', 'restore'],
    );
    assertProblem(await restoreDeleted(pid, getClock(created)), 412, 'precondition_failed');
    assertProblem(
      await postAction(pid, 'restore', { tick: 1 }, requireEtag(restored)),
      422,
      'unprocessable',
      'tick',
    );
    await remove(restored);
    const duplicate = await create(name, 'twin');
    const refused = await restoreDeleted(pid, getClock(created));
    assertProblem(refused, 409, 'already_exists');
    assert.ok(String(toPlainBody(refused).detail).includes(getPid(duplicate)));
  });

  test('a restore never switches between plain and secret, and cannot bring back purged values', async () => {
    const created = await create(nextName(), 'sealed-once', { is_secret: true });
    const pid = getPid(created);
    const unsealed = await postAction(pid, 'unseal', undefined, requireEtag(created));
    const refused = await postAction(pid, 'restore', { tick: getClock(created) }, requireEtag(unsealed));
    assertProblem(refused, 409, 'conflict');
    assert.match(String(toPlainBody(refused).detail), /seal/u);
    const sealed = await postAction(pid, 'seal', undefined, requireEtag(unsealed));
    const purged = await postAction(pid, 'restore', { tick: getClock(unsealed) }, requireEtag(sealed));
    assertProblem(purged, 409, 'conflict');
    assert.match(String(toPlainBody(purged).detail), /purged/u);
  });

  test('renaming or moving a plain pillar keeps its pid and produces events', async () => {
    await putMinion('m1', 'mover');
    const name = nextName();
    const otherName = nextName();
    const created = await create(name, { v: 1 });
    const pid = getPid(created);
    const editor = await world.createClient(['editor']);
    const renamed = await postAction(pid, 'rename', { name: otherName }, requireEtag(created), editor);
    assert.deepEqual(
      [renamed.status, toPlainBody(renamed).name, toPlainBody(renamed).pid],
      [200, otherName, pid],
    );
    assertProblem(
      await postAction(pid, 'rename', { name: 'x' }, requireEtag(created)),
      412,
      'precondition_failed',
    );
    const target = { tgt_type: 'minion', minion_id: 'mover', master: 'm1' };
    const moved = await postAction(pid, 'move', target, requireEtag(renamed), editor);
    assert.deepEqual([moved.status, toPlainBody(moved).pillarenv], [200, 'minion_id:mover;master:m1']);
    assert.equal(
      requireEtag(await postAction(pid, 'move', target, requireEtag(moved))),
      requireEtag(moved),
      'once is enough',
    );
    assertProblem(
      await postAction(pid, 'move', { tgt_type: 'minion', minion_id: 'no', master: 'm1' }, '*'),
      422,
      'unknown_minion',
    );
    assertProblem(await postAction(pid, 'rename', { name: 'schedule' }, '*', editor), 403, 'forbidden');
    assertProblem(await postAction(pid, 'rename', { name: '_errors' }, '*'), 422, 'unprocessable');
    const duplicate = await create(otherName, 1);
    assertProblem(await postAction(pid, 'move', { tgt_type: 'root' }, '*'), 409, 'already_exists');
    assert.equal((await remove(duplicate)).status, 204);
    await waitFor('its events', async () => {
      const events = (await readStream(world.bus, 'EVENTS')).map((message) =>
        decode(zCloudEvent, message.data),
      );
      const pillarEvents = events.filter((event) => event.subject === `/pillars/${pid}`);
      const getOrigin = (type: string) =>
        (
          toPlain(pillarEvents.find((event) => event.type.includes(type))?.data ?? null) as {
            from?: object;
          } | null
        )?.from;
      if (getOrigin('moved') === undefined) return false;
      assert.deepEqual(
        { ...getOrigin('renamed') },
        { tgt_type: 'root', tgt_id: 'root', pillarenv: 'base', name },
      );
      return true;
    });
  });

  test('moving a secret requires permission to read it, re-encrypts it, and keeps its old versions', async () => {
    await putMinion('m1', 'holder');
    const name = nextName();
    const target = { tgt_type: 'minion', minion_id: 'holder', master: 'm1' };
    const created = await create(name, 'moving-secret', { ...target, is_secret: true });
    const pid = getPid(created);
    const editor = await world.createClient(['editor']);
    for (const [verb, body] of [
      ['move', { tgt_type: 'root' }],
      ['rename', { name: 'z' }],
    ] as const)
      assertProblem(await postAction(pid, verb, body, requireEtag(created), editor), 403, 'forbidden');
    const revealingEditor = await world.createClient(['editor', 'secret-reader']);
    const moved = await postAction(pid, 'move', { tgt_type: 'root' }, requireEtag(created), revealingEditor);
    assert.deepEqual(
      [moved.status, toPlainBody(moved).value],
      [200, '*******'],
      JSON.stringify(toPlainBody(moved)),
    );
    assert.equal(await reveal(pid), 'moving-secret');
    const replaced = await postAction(pid, 'replace', { value: 'later-secret' }, requireEtag(moved));
    assertProblem(
      await postAction(pid, 'restore', { tick: getClock(created) }, requireEtag(replaced), editor),
      403,
      'forbidden',
    );
    const restored = await postAction(
      pid,
      'restore',
      { tick: getClock(created) },
      requireEtag(replaced),
      revealingEditor,
    );
    assert.equal(restored.status, 200, JSON.stringify(toPlainBody(restored)));
    assert.equal(await reveal(pid), 'moving-secret');
    const traces = await scanFolderForSecrets(world.dir, ['moving-secret', 'later-secret']);
    assert.deepEqual(traces.leaks, []);
  });

  test('a minion moves to another master atomically, with its secrets re-encrypted', async () => {
    await sendPlain(world.admin, 'POST', '/collections', { id: 'moving', name: 'moving' });
    const minion = await putMinion('m1', 'nomad', ['moving']);
    const target = { tgt_type: 'minion', minion_id: 'nomad', master: 'm1' };
    const secret = await create('key', 'nomad-secret', { ...target, is_secret: true });
    const plainPillar = await create('motd', 'hi', target);
    const move = (client = world.admin, etag = requireEtag(minion), master = 'm2') =>
      sendPlain(client, 'POST', '/masters/m1/minions/nomad/move', { master }, { 'if-match': etag });
    assertProblem(await move(await world.createClient(['editor'])), 403, 'forbidden');
    assertProblem(await move(world.admin, requireEtag(minion), 'm9'), 422, 'unknown_master');
    assertProblem(await move(world.admin, requireEtag(minion), 'm1'), 409, 'conflict');
    assertProblem(await move(world.admin, requireEtag(plainPillar)), 412, 'precondition_failed');
    const conflictingMinion = await putMinion('m2', 'nomad', ['moving']);
    assertProblem(await move(), 409, 'already_exists');
    await sendPlain(
      world.admin,
      'PUT',
      '/masters/m2/minions/nomad',
      { collections: [] },
      { 'if-match': requireEtag(conflictingMinion) },
    );
    const moved = await move();
    assert.deepEqual(
      [moved.status, toPlainBody(moved).collections],
      [200, ['moving']],
      JSON.stringify(toPlainBody(moved)),
    );
    assertProblem(await get('/masters/m1/minions/nomad'), 404, 'not_found');
    assert.equal(requireEtag(await get('/masters/m2/minions/nomad')), requireEtag(moved));
    assert.equal(await reveal(getPid(secret)), 'nomad-secret');
    const current = toPlainBody(await get(`/pillars/${getPid(plainPillar)}`));
    assert.deepEqual([current.pillarenv, current.value], ['minion_id:nomad;master:m2', 'hi']);
    const listing = toPlainBody(
      await sendPlain(world.admin, 'POST', '/pillars/list', { master: 'm2', minion_id: 'nomad' }),
    );
    assert.equal((listing.items as unknown[]).length, 2);
  });

  test('a renamed minion keeps its collections and secrets, and counts as deleted and registered', async () => {
    await sendPlain(world.admin, 'POST', '/collections', { id: 'renaming', name: 'renaming' });
    await putMinion('m1', 'old-name', ['renaming']);
    await putMinion('m1', 'taken', ['renaming']);
    const target = { tgt_type: 'minion', minion_id: 'old-name', master: 'm1' };
    const secret = await create('key', 'renamed-secret', { ...target, is_secret: true });
    const rename = (body: object) =>
      sendPlain(world.admin, 'POST', '/masters/m1/minions/old-name/move', body, { 'if-match': '*' });
    assertProblem(await rename({}), 422, 'unprocessable');
    assertProblem(await rename({ id: 'old-name' }), 409, 'conflict');
    assertProblem(await rename({ id: 'taken' }), 409, 'already_exists');
    const renamed = toPlainBody(await rename({ id: 'new-name' }));
    assert.deepEqual([renamed.master, renamed.id, renamed.collections], ['m1', 'new-name', ['renaming']]);
    assertProblem(await get('/masters/m1/minions/old-name'), 404, 'not_found');
    assert.equal(await reveal(getPid(secret)), 'renamed-secret');
    assert.equal(
      toPlainBody(await get(`/pillars/${getPid(secret)}`)).pillarenv,
      'minion_id:new-name;master:m1',
    );
    const receivedEvents = await waitFor('the events', async () => {
      const events = (await readStream(world.bus, 'EVENTS')).map(({ data }) => JSON.parse(data.toString()));
      const minionEvents = events.filter(({ subject }) => /minions\/(?:old|new)-name$/u.test(subject));
      return minionEvents.length >= 3 && minionEvents.map(({ type, data }) => `${type} ${data.id}`);
    });
    assert.deepEqual(receivedEvents, [
      'colonnade.minion.registered.v1 old-name',
      'colonnade.minion.deleted.v1 old-name',
      'colonnade.minion.registered.v1 new-name',
    ]);
  });

  test('only an admin can purge a pillar, which also removes its history', async () => {
    const created = await create(nextName(), 'purge-me-0000001');
    const pid = getPid(created);
    assertProblem(
      await postAction(pid, 'purge', undefined, requireEtag(created), await world.createClient(['editor'])),
      403,
      'forbidden',
    );
    assertProblem(await postAction(pid, 'purge'), 428, 'precondition_required');
    assert.ok((await scanFolderForSecrets(world.dir, ['purge-me-0000001'])).leaks.length > 0);
    assert.equal((await postAction(pid, 'purge', undefined, requireEtag(created))).status, 204);
    assert.deepEqual((await scanFolderForSecrets(world.dir, ['purge-me-0000001'])).leaks, []);
    for (const path of ['', '/versions', '/diff?from=1'])
      assertProblem(await get(`/pillars/${pid}${path}`), 404, 'not_found');
    assertProblem(await restoreDeleted(pid, getClock(created)), 404, 'not_found');
    assertProblem(await postAction(pid, 'purge'), 404, 'not_found');
    const deletedPillar = await create(nextName(), 1);
    await remove(deletedPillar);
    assert.equal((await postAction(getPid(deletedPillar), 'purge')).status, 204);
  });

  test('retention reports its settings, and removes older versions on request', async () => {
    const settings = toPlainBody(await get('/history/retention', await world.createClient(['viewer'])));
    assert.deepEqual(settings, { keep_versions: 3, keep_days: null, run_ms: 0 });
    let pillar = await create(nextName(), 0);
    for (let i = 1; i < 6; i += 1) pillar = await put(pillar, i);
    assertProblem(
      await sendPlain(await world.createClient(['editor']), 'POST', '/history/retention'),
      403,
      'forbidden',
    );
    const run = toPlainBody(await sendPlain(world.admin, 'POST', '/history/retention'));
    assert.ok(Number(run.removed) >= 3 && run.finished === true, JSON.stringify(run));
    assert.deepEqual(
      (await fetchOps(getPid(pillar))).map(([, , value]) => value),
      [3, 4, 5],
    );
    assert.equal(requireEtag(await get(`/pillars/${getPid(pillar)}`)), requireEtag(pillar));
    const secondRun = toPlainBody(await sendPlain(world.admin, 'POST', '/history/retention'));
    assert.deepEqual(secondRun, { removed: 0, finished: true });
  });

  describe('a whole scope', () => {
    const toScope = (id: string) => `minion_id:${id};master:m1`;
    const restore = (id: string, at: unknown, overrides: object = {}, etag?: string, client = world.admin) =>
      sendPlain(
        client,
        'POST',
        '/scopes/restore',
        { pillarenv: toScope(id), at, ...overrides },
        etag === undefined ? {} : { 'if-match': etag },
      );
    const toTarget = (id: string) => ({ tgt_type: 'minion', minion_id: id, master: 'm1' });
    const fetchValues = async (id: string) => {
      const { items } = toPlainBody(
        await sendPlain(world.admin, 'POST', '/pillars/list', { master: 'm1', minion_id: id, limit: 500 }),
      );
      return Object.fromEntries(
        (items as { name: string; value: unknown }[]).map(({ name, value }) => [name, value]),
      );
    };
    /** Creates four pillars, then changes one, deletes one, renames one, adds one and replaces the secret. */
    const prepare = async (id: string) => {
      await putMinion('m1', id);
      const changed = await create('changed', 1, toTarget(id));
      const deleted = await create('deleted', 2, toTarget(id));
      const renamed = await create('renamed', 3, toTarget(id));
      const secret = await create('secret', 'scope-secret-1', { ...toTarget(id), is_secret: true });
      const at = getClock(secret);
      const time = toPlainBody(secret).updated_at;
      await waitFor('the next millisecond', async () => Date.now() > Date.parse(String(time)));
      await put(changed, 10);
      await remove(deleted);
      await postAction(getPid(renamed), 'rename', { name: 'other' }, requireEtag(renamed));
      await postAction(getPid(secret), 'replace', { value: 'scope-secret-2' }, requireEtag(secret));
      const created = await create('made', 4, toTarget(id));
      return { at, time, made: created, secret, deleted };
    };
    const originalValues = { changed: 1, deleted: 2, renamed: 3, secret: '*******' };

    test('is restored to a clock or a time after a preview, and the restore can be undone', async () => {
      const { at: restoreClock, time, secret, deleted } = await prepare('s1');
      const before = await fetchValues('s1');
      const preview = await restore('s1', restoreClock, { dry_run: true });
      const plan = toPlainBody(preview) as Record<string, { name: string }[]>;
      const listNames = (list: string) => (plan[list] ?? []).map(({ name }) => name).sort();
      assert.deepEqual(
        [listNames('create'), listNames('update'), listNames('delete'), listNames('conflicts')],
        [['deleted'], ['changed', 'renamed', 'secret'], ['made'], []],
        JSON.stringify(plan),
      );
      assert.deepEqual(await fetchValues('s1'), before);
      const restored = await restore(
        's1',
        restoreClock,
        {},
        requireEtag(preview),
        await world.createClient(['editor']),
      );
      assert.equal(restored.status, 200, JSON.stringify(toPlainBody(restored)));
      assert.deepEqual(await fetchValues('s1'), originalValues);
      assert.equal(await reveal(getPid(secret)), 'scope-secret-1');
      assert.equal(toPlainBody(await get(`/pillars/${getPid(deleted)}`)).value, 2);
      const emptyPlan = toPlainBody(await restore('s1', time, { dry_run: true }));
      assert.deepEqual(
        [emptyPlan.create, emptyPlan.update, emptyPlan.delete, emptyPlan.unchanged],
        [[], [], [], 4],
      );
      const redoPreview = await restore('s1', getClock(preview), { dry_run: true });
      assert.equal((await restore('s1', getClock(preview), {}, requireEtag(redoPreview))).status, 200);
      assert.deepEqual(await fetchValues('s1'), before);
    });

    test('requires a preview, and fails if anything has changed since', async () => {
      const { at: restoreClock } = await prepare('s2');
      assertProblem(await restore('s2', restoreClock), 428, 'precondition_required');
      assertProblem(await restore('s2', restoreClock, {}, '*'), 428, 'precondition_required');
      assertProblem(await restore('s2', restoreClock, {}, '"other.12345678.1"'), 412, 'precondition_failed');
      const preview = await restore('s2', restoreClock, { dry_run: true });
      await create('one-more', 5, toTarget('s2'));
      const before = await fetchValues('s2');
      assertProblem(await restore('s2', restoreClock, {}, requireEtag(preview)), 412, 'precondition_failed');
      assert.deepEqual(await fetchValues('s2'), before);
      const secondPreview = await restore('s2', restoreClock, { dry_run: true });
      await create(nextName(), 'elsewhere');
      assert.equal(
        (await restore('s2', restoreClock, {}, requireEtag(secondPreview))).status,
        200,
        'other scopes do not matter',
      );
      assert.deepEqual(await fetchValues('s2'), originalValues);
      assertProblem(await restore('s2', 1e9, { dry_run: true }), 422, 'unprocessable', 'at');
      assertProblem(await restore('s2', 'yesterday', { dry_run: true }), 422, 'unprocessable');
      assertProblem(
        await restore('s2', restoreClock, { dry_run: true }, undefined, await world.createClient(['viewer'])),
        403,
        'forbidden',
      );
    });

    test('lists conflicts and restores nothing, unless asked to restore only the rest', async () => {
      const { at: restoreClock, made: created, secret, deleted } = await prepare('s3');
      const current = await get(`/pillars/${getPid(secret)}`);
      await postAction(getPid(secret), 'move', { tgt_type: 'root' }, requireEtag(current));
      const preview = await restore('s3', restoreClock, { dry_run: true });
      assert.deepEqual(toPlainBody(preview).conflicts, [
        { pid: getPid(secret), name: 'secret', reason: 'moved' },
      ]);
      const before = await fetchValues('s3');
      assertProblem(await restore('s3', restoreClock, {}, requireEtag(preview)), 409, 'conflict');
      assert.deepEqual(await fetchValues('s3'), before);
      const pids = [getPid(created), getPid(deleted)];
      const partialPreview = await restore('s3', restoreClock, { dry_run: true, pids });
      assert.equal((await restore('s3', restoreClock, { pids }, requireEtag(partialPreview))).status, 200);
      assert.deepEqual(await fetchValues('s3'), { changed: 10, deleted: 2, other: 3 });
    });

    test('is restored in parts if it exceeds one transaction, and resumes where it stopped', async () => {
      await putMinion('m1', 's4');
      const first = await create('first', 1, toTarget('s4'));
      const second = await create('second', 2, toTarget('s4'));
      const deletedPillar = await create('gone', 3, toTarget('s4'));
      const restoreClock = getClock(deletedPillar);
      const before = await fetchValues('s4');
      const renamed = await postAction(getPid(second), 'rename', { name: 'third' }, requireEtag(second));
      await postAction(getPid(first), 'rename', { name: 'second' }, requireEtag(first));
      await postAction(getPid(second), 'rename', { name: 'first' }, requireEtag(renamed));
      await postAction(getPid(second), 'rename', { name: 'last' }, '*');
      await remove(deletedPillar);
      const pillarCount = LIMITS.batchPillars + 5;
      for (let offset = 0; offset < pillarCount; offset += 20) {
        const numbers = Array.from({ length: Math.min(20, pillarCount - offset) }, (_, i) => offset + i);
        const created = await Promise.all(numbers.map((i) => create(`many-${i}`, i, toTarget('s4'))));
        for (const response of created) assert.equal(response.status, 201);
      }
      assert.equal((await create('gone', 'another', toTarget('s4'))).status, 201);

      const limit = 90;
      const counts = { create: 0, update: 0, delete: 0 };
      const etags = new Set<string>();
      let preview = await restore('s4', restoreClock, { dry_run: true, limit });
      for (;;) {
        assert.equal(preview.status, 200, JSON.stringify(toPlainBody(preview)));
        const plan = toPlainBody(preview) as Record<keyof typeof counts, unknown[]>;
        for (const action of ['create', 'update', 'delete'] as const) counts[action] += plan[action].length;
        etags.add(requireEtag(preview));
        const { next_cursor: cursor } = toPlainBody(preview);
        if (cursor === null) break;
        preview = await restore('s4', restoreClock, { dry_run: true, limit, cursor });
      }
      assert.deepEqual(counts, { create: 1, update: 2, delete: pillarCount + 1 });
      assert.equal(etags.size, 1, 'all parts of a preview are of its first clock');

      const firstBatch = await restore('s4', restoreClock, { limit }, [...etags][0]);
      assert.equal((toPlainBody(firstBatch).delete as unknown[]).length, limit);
      assertProblem(await restore('s4', restoreClock, { limit }, [...etags][0]), 412, 'precondition_failed');
      await create('meanwhile', 0, toTarget('s4'));
      const cursor = toPlainBody(firstBatch).next_cursor;
      assertProblem(
        await restore('s4', restoreClock, { limit, cursor }, requireEtag(firstBatch)),
        412,
        'precondition_failed',
      );

      let batch = await restore('s4', restoreClock, { dry_run: true, limit: 1 });
      for (let nextCursor: unknown; nextCursor !== null; nextCursor = toPlainBody(batch).next_cursor) {
        batch = await restore(
          's4',
          restoreClock,
          nextCursor === undefined ? {} : { cursor: nextCursor },
          requireEtag(batch),
        );
        assert.equal(batch.status, 200, JSON.stringify(toPlainBody(batch)));
      }
      assert.deepEqual(await fetchValues('s4'), before);
      assertProblem(
        await restore('s4', restoreClock, { dry_run: true, cursor: 'YzE6eA' }),
        422,
        'unprocessable',
        'cursor',
      );
    });

    test('frees a name held by another pillar in time, whichever part that pillar is in', async () => {
      await putMinion('m1', 's5');
      const created = await Promise.all([1, 2, 3, 4].map((i) => create(`n-${i}`, i, toTarget('s5'))));
      const restoreClock = Math.max(...created.map(getClock));
      const before = await fetchValues('s5');
      // Shift the names, so that each pillar takes the next one's name.
      for (const [i, pillar] of [...created.entries()].reverse())
        assert.equal(
          (await postAction(getPid(pillar), 'rename', { name: `n-${i + 2}` }, requireEtag(pillar))).status,
          200,
        );
      let batch = await restore('s5', restoreClock, { dry_run: true, limit: 1 });
      for (let nextCursor: unknown; nextCursor !== null; nextCursor = toPlainBody(batch).next_cursor) {
        const overrides = nextCursor === undefined ? {} : { cursor: nextCursor };
        batch = await restore('s5', restoreClock, { limit: 1, ...overrides }, requireEtag(batch));
        assert.equal(batch.status, 200, JSON.stringify(toPlainBody(batch)));
      }
      assert.deepEqual(await fetchValues('s5'), before);
    });
  });
});
