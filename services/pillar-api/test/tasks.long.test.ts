import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { EVENTS_STREAM, TASK_STATES_STREAM } from '@colonnade/contracts';
import type { ApiClient, ApiClientResponse } from '@colonnade/embedded';
import {
  type ApiWorld,
  assertProblem,
  readAuditRecords,
  readStream,
  requireEtag,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { readStreamInfo } from '@colonnade/test-support/streams';
import { waitFor } from '@colonnade/test-support/wait-for';

const SECRET = 'correct horse battery staple';
const SCHEMA = {
  type: 'object',
  properties: {
    version: { type: 'string', pattern: '^[0-9.]+$' },
    port: { type: 'integer', minimum: 1 },
    password: { type: 'string', minLength: 8 },
  },
  required: ['version'],
  additionalProperties: false,
};
const MINIONS = [{ master: 'm1', minion_id: 'web-1' }];

type NamedPillar = { pid: string; name: string; value: unknown; is_secret: boolean };

describe('templates and tasks over HTTP', () => {
  let world: ApiWorld;
  let ann: ApiClient;
  before(async () => {
    world = await startApiWorld();
    ann = await world.createClient(['editor', 'secret-reader'], 'ann');
    await sendPlain(world.admin, 'POST', '/masters', { id: 'm1' });
    const ifNoneMatch = { 'if-none-match': '*' };
    await sendPlain(world.admin, 'POST', '/collections', { id: 'web', name: 'web' });
    await sendPlain(world.admin, 'PUT', '/masters/m1/minions/web-1', { collections: ['web'] }, ifNoneMatch);
    const created = await createTemplate('deploy');
    assert.equal(created.status, 201, JSON.stringify(toPlainBody(created)));
  });
  after(() => world[Symbol.asyncDispose]());

  const createTemplate = (id: string, schema: unknown = SCHEMA) =>
    sendPlain(ann, 'POST', '/tasks/templates', { id, name: `n-${id}`, schema });
  const createTask = (overrides: object, client = ann, headers?: Record<string, string>) =>
    sendPlain(
      client,
      'POST',
      '/tasks',
      { tpl_id: 'deploy', minions: MINIONS, pillars: [], ...overrides },
      headers,
    );
  const fetchForTarget = async (query: string): Promise<NamedPillar[]> =>
    toPlainBody(await ann.send('GET', `/pillars/for-target?${query}`)).items as NamedPillar[];
  const reveal = async (pid: string) => toPlainBody(await ann.send('POST', `/pillars/${pid}/reveal`)).value;
  const fetchWithDefaults = async (id: string, client = ann) =>
    toPlainBody(await client.send('GET', `/tasks/template/${id}/with-defaults`));
  const expectStatus = (response: ApiClientResponse, status: number) => {
    assert.equal(response.status, status, JSON.stringify(toPlainBody(response)));
    return toPlainBody(response);
  };

  test('writes that change no task add no heartbeats beyond the one per second', async () => {
    const observer = await world.bus.connectObserver();
    const readLast = async () => (await readStreamInfo(observer, TASK_STATES_STREAM)).state.last_seq;
    const startedMs = performance.now();
    const first = await readLast();
    for (let i = 0; i < 10; i += 1)
      await sendPlain(world.admin, 'POST', '/collections', { id: `quiet-${i}`, name: `quiet-${i}` });
    const heartbeats = (await readLast()) - first;
    await observer.close();
    assert.ok(heartbeats <= 2 + (performance.now() - startedMs) / 1000, `${heartbeats} beats`);
  });

  test('a template can be created, read and updated with its ETag, and is rejected if its schema is invalid', async () => {
    const created = await createTemplate('edit', { type: 'object' });
    const etag = requireEtag(created);
    assert.equal(created.headers.get('location'), '/tasks/templates/edit');
    assertProblem(await createTemplate('edit'), 409, 'already_exists');
    assertProblem(await createTemplate('bad', { type: 'int' }), 422, 'unprocessable', 'schema');
    assertProblem(
      await createTemplate('bad', { $ref: 'http://127.0.0.1/x' }),
      422,
      'unprocessable',
      'schema',
    );
    assertProblem(await ann.send('GET', '/tasks/templates/bad'), 404, 'not_found');
    const change = { name: 'two', schema: { type: 'object', title: 't' } };
    const put = (headers?: Record<string, string>) =>
      sendPlain(ann, 'PUT', '/tasks/templates/edit', change, headers);
    assertProblem(await put(), 428, 'precondition_required');
    const changed = await put({ 'if-match': etag });
    assert.deepEqual(expectStatus(changed, 200).schema, change.schema);
    assertProblem(await put({ 'if-match': etag }), 412, 'precondition_failed');
    assert.deepEqual(toPlainBody(await ann.send('GET', '/tasks/templates/edit')), toPlainBody(changed));
    const templates = toPlainBody(await ann.send('GET', '/tasks/templates')).items as { id: string }[];
    assert.deepEqual(
      templates.map(({ id }) => id),
      ['deploy', 'edit'],
    );
    const deleted = await ann.send('DELETE', '/tasks/templates/edit', undefined, {
      'if-match': requireEtag(changed),
    });
    assert.equal(deleted.status, 204);
  });

  test("create_for_task stores the task's and the template's pillars, and encrypts each secret for its own location", async () => {
    const pillars = [
      { name: 'version', value: '1.2' },
      { name: 'password', value: SECRET, is_secret: true },
    ];
    const created = expectStatus(
      await createTask({ pillars, save_as_defaults: true, expires_in_s: 3600 }),
      201,
    );
    const { id, pillarenv, state, live } = created as Record<string, string>;
    assert.deepEqual([pillarenv, state, live], [`task:${id}`, 'created', true]);
    const taskPillars = await fetchForTarget(`tgt_type=task&tgt_id=${id}`);
    const savedDefaults = await fetchForTarget('tgt_type=task_tpl&tgt_id=deploy&user_sub=ann');
    for (const pillarList of [taskPillars, savedDefaults]) {
      const entries = pillarList.map(({ name, value }) => [name, value]).sort();
      assert.deepEqual(entries, [
        ['password', '*******'],
        ['version', '1.2'],
      ]);
      assert.equal(await reveal(pillarList.find(({ name }) => name === 'password')?.pid ?? ''), SECRET);
    }
    assert.deepEqual(await fetchForTarget('tgt_type=task_tpl&tgt_id=deploy&user_sub=bob'), []);
    assert.deepEqual(
      await fetchForTarget('tgt_type=task_tpl&tgt_id=deploy'),
      [],
      'without a user: another environment',
    );
    assert.equal((await fetchForTarget(`tgt_type=task&tgt_id=${id}&pillarenv=task:${id}`)).length, 2);

    const fetched = await fetchWithDefaults('deploy');
    assert.deepEqual([fetched.applied, fetched.secrets, fetched.left_out], [['version'], ['password'], []]);
    const version = { ...SCHEMA.properties.version, default: '1.2' };
    assert.deepEqual(fetched.schema, { ...SCHEMA, properties: { ...SCHEMA.properties, version } });
    assert.deepEqual(
      (await fetchWithDefaults('deploy', world.admin)).schema,
      SCHEMA,
      'of another user: nothing',
    );

    const secondTask = expectStatus(await createTask({ from_defaults: ['version', 'password'] }), 201);
    const [copiedPassword] = (secondTask.pillars as NamedPillar[]).filter(({ name }) => name === 'password');
    assert.equal(await reveal(copiedPassword?.pid ?? ''), SECRET);
    const editor = await world.createClient(['editor'], 'ann');
    assertProblem(await createTask({ from_defaults: ['version', 'password'] }, editor), 403, 'forbidden');
  });

  test("deleting a template deletes everyone's defaults, even more than a page of them", async () => {
    expectStatus(await createTemplate('wide', { type: 'object' }), 201);
    const pillars = Array.from({ length: 200 }, (_, i) => ({ name: `d_${i}`, value: i }));
    for (const user of ['u1', 'u2', 'u3']) {
      const client = await world.createClient(['editor'], user);
      expectStatus(await sendPlain(client, 'PUT', '/tasks/template/wide/defaults', { pillars }), 200);
    }
    const fetched = await ann.send('GET', '/tasks/templates/wide');
    const deleted = await ann.send('DELETE', '/tasks/templates/wide', undefined, {
      'if-match': requireEtag(fetched),
    });
    assert.equal(deleted.status, 204, JSON.stringify(toPlainBody(deleted)));
    for (const user of ['u1', 'u2', 'u3'])
      assert.deepEqual(await fetchForTarget(`tgt_type=task_tpl&tgt_id=wide&user_sub=${user}`), []);
  });

  test('defaults, including secrets, can be set, replaced and removed, and one that no longer fits is reported', async () => {
    expectStatus(await createTemplate('own', { properties: { a: { type: 'integer' }, s: true } }), 201);
    const put = (body: object) => sendPlain(ann, 'PUT', '/tasks/template/own/defaults', body);
    const saveAndListValues = async (body: object) =>
      (expectStatus(await put(body), 200).items as NamedPillar[]).map(({ name, value }) => [name, value]);
    assert.deepEqual(await saveAndListValues({ pillars: [{ name: 'a', value: 1 }] }), [['a', 1]]);
    const secret = { name: 's', value: SECRET, is_secret: true };
    assert.deepEqual(await saveAndListValues({ pillars: [{ name: 'a', value: 'x' }, secret] }), [
      ['a', 'x'],
      ['s', '*******'],
    ]);
    const fetched = await fetchWithDefaults('own');
    assert.deepEqual([fetched.left_out, fetched.secrets], [[{ name: 'a', reason: 'breaks_schema' }], ['s']]);
    const [first] = await fetchForTarget('tgt_type=task_tpl&tgt_id=own&user_sub=ann').then((pillars) =>
      pillars.filter(({ name }) => name === 's'),
    );
    await saveAndListValues({ pillars: [{ ...secret, value: 'another one' }] });
    const [second] = (
      toPlainBody(await ann.send('GET', '/tasks/template/own/defaults')).items as NamedPillar[]
    ).filter(({ name }) => name === 's');
    assert.notEqual(second?.pid, first?.pid);
    assert.equal(await reveal(second?.pid ?? ''), 'another one');
    assert.deepEqual(
      await saveAndListValues({ pillars: [{ name: 's', value: 2, is_secret: false }], remove: ['a', 's'] }),
      [['s', 2]],
    );
    assertProblem(await put({ pillars: [secret, secret] }), 422, 'unprocessable', 'pillars');
    const nested = [{ name: 'a', value: { $enc: {} }, is_secret: true }];
    assertProblem(await put({ pillars: nested }), 422, 'value_invalid');
    const before = await ann.send('GET', '/tasks/templates/own');
    const ifMatch = { 'if-match': requireEtag(before) };
    assert.equal((await ann.send('DELETE', '/tasks/templates/own', undefined, ifMatch)).status, 204);
    assert.deepEqual(await fetchForTarget('tgt_type=task_tpl&tgt_id=own&user_sub=ann'), []);
  });

  test('a rejected request creates nothing and never echoes a secret', async () => {
    const count = async () =>
      (toPlainBody(await ann.send('GET', '/tasks?limit=500')).items as unknown[]).length;
    const before = await count();
    const defaults = await fetchForTarget('tgt_type=task_tpl&tgt_id=deploy&user_sub=ann');
    const version = { name: 'version', value: '1' };
    const short = { name: 'password', value: 'hunter2', is_secret: true };
    const cases: [object, string][] = [
      [{ tpl_id: 'nope' }, 'tpl_id'],
      [{ pillars: [] }, 'pillars'],
      [{ pillars: [{ name: 'version', value: 1 }] }, 'pillars'],
      [{ pillars: [version, { name: 'other', value: 1 }] }, 'pillars'],
      [{ pillars: [version, short], save_as_defaults: true }, 'pillars'],
      [{ pillars: [version], minions: [] }, 'minions'],
      [{ pillars: [version], collections: ['nope'] }, 'collections.0'],
      [{ pillars: [version], from_defaults: ['port'] }, 'from_defaults.0'],
      [{ pillars: [version], from_defaults: ['version'] }, 'from_defaults'],
      [{ pillars: [version], expires_in_s: 0 }, 'expires_in_s'],
    ];
    for (const [body, field] of cases) {
      const response = await createTask(body);
      assertProblem(response, 422, 'unprocessable', field);
      assert.ok(!JSON.stringify(toPlainBody(response)).includes('hunter2'));
    }
    const unknownMinionTask = { pillars: [version], minions: [{ master: 'm1', minion_id: 'nope' }] };
    assertProblem(await createTask(unknownMinionTask), 422, 'unknown_minion');
    assertProblem(await createTask({ pillars: [{ name: 'schedule', value: {} }] }), 403, 'forbidden');
    assert.equal(await count(), before);
    assert.deepEqual(await fetchForTarget('tgt_type=task_tpl&tgt_id=deploy&user_sub=ann'), defaults);
    for (const query of [
      'tgt_type=task&tgt_id=a&pillarenv=task:a,base',
      'tgt_type=task',
      'tgt_type=x&tgt_id=a',
    ]) {
      assertProblem(await ann.send('GET', `/pillars/for-target?${query}`), 422, 'unprocessable');
    }
  });

  test("a refusal says that the schema's default is not applied", async () => {
    const properties = { batch: { type: 'integer', default: 2 } };
    expectStatus(await createTemplate('batched', { type: 'object', properties, required: ['batch'] }), 201);
    const refusal = expectStatus(await createTask({ tpl_id: 'batched' }), 422);
    assert.match(
      String(refusal.detail),
      /A "default" in the schema is not applied, so give a value for batch$/u,
    );
  });

  test("a task's state only moves forward, an ended task accepts no new pillars, and its pillars are deleted with it", async () => {
    const pillars = [{ name: 'version', value: '7' }];
    const key = { 'idempotency-key': 'once' };
    const created = await createTask({ pillars, collections: ['web'] }, ann, key);
    const id = String(expectStatus(created, 201).id);
    const replay = await createTask({ pillars, collections: ['web'] }, ann, key);
    // Everything but the identity is replayed. Tokens are not stored, so a repeated request gets a new token for the
    // same task.
    const { identity: first, ...kept } = toPlainBody(created);
    const { identity: second, ...again } = toPlainBody(replay);
    assert.deepEqual([replay.headers.get('idempotent-replayed'), again], ['true', kept]);
    assert.ok(first !== null && second !== null);
    const setState = (nextState: string, headers?: Record<string, string>) =>
      sendPlain(ann, 'POST', `/tasks/${id}/state`, { state: nextState }, headers);
    const added = { tgt_type: 'task', tgt_id: id, name: 'late', value: 1 };
    assert.equal(expectStatus(await sendPlain(ann, 'POST', '/pillars', added), 201).pillarenv, `task:${id}`);
    assert.equal(expectStatus(await setState('running'), 200).live, true);
    assertProblem(await setState('failed', { 'if-match': requireEtag(created) }), 412, 'precondition_failed');
    const running = toPlainBody(await ann.send('GET', '/tasks?state=running&tpl_id=deploy')).items as {
      id: string;
    }[];
    assert.deepEqual(
      running.map((task) => task.id),
      [id],
    );
    const early = await ann.send('GET', `/tasks/${id}`);
    const ifMatch = { 'if-match': requireEtag(early) };
    assertProblem(await ann.send('DELETE', `/tasks/${id}`, undefined, ifMatch), 409, 'conflict');
    const ended = await setState('succeeded', ifMatch);
    assert.equal(expectStatus(ended, 200).live, false);
    assertProblem(await setState('running'), 409, 'conflict');
    assertProblem(await sendPlain(ann, 'POST', '/pillars', { ...added, name: 'later' }), 409, 'conflict');
    const deleted = await ann.send('DELETE', `/tasks/${id}`, undefined, { 'if-match': requireEtag(ended) });
    assert.equal(deleted.status, 204);
    assert.deepEqual(await fetchForTarget(`tgt_type=task&tgt_id=${id}`), []);
    const expectedTypes = ['task.created', 'task.state_changed', 'task.deleted', 'template.created'];
    const arePublished = async () => {
      const subjects = (await readStream(world.bus, EVENTS_STREAM)).map(({ subject }) => subject);
      return expectedTypes.every((type) => subjects.includes(`colonnade.events.v1.${type}`));
    };
    // These events are queued behind the 1,200 events of the template "wide".
    await waitFor('events', arePublished, { limitMs: 180_000 });
    const published = (await readStream(world.bus, EVENTS_STREAM)).map(({ data }) => data.toString());
    const recorded = JSON.stringify(await readAuditRecords(world.bus), (_, value) =>
      typeof value === 'bigint' ? String(value) : value,
    );
    assert.ok(published.join().includes('"tpl_id":"deploy"') && recorded.includes('/tasks'));
    for (const text of [published.join(), recorded]) assert.ok(!text.includes(SECRET));
  });
});
