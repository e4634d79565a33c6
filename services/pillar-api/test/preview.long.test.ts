import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { createBusRoute } from '@colonnade/bus';
import { AUDIT_STREAM, ColonnadeError, mergerExplain, type PastMemberships } from '@colonnade/contracts';
import {
  type ApiWorld,
  assertProblem,
  readAuditRecords,
  readStream,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { inProcess } from './in-process.ts';

const PLAIN = 'plain as day';
const SECRET = 'correct horse battery staple';
const root = { tgt_type: 'root' } as const;

/** This merger only echoes its requests. The real one has its own tests, and test/e2e covers both together. */
describe("a preview's request to a merger", () => {
  let world: ApiWorld;
  const requests: Record<string, unknown>[] = [];

  const preview = (body: object) =>
    sendPlain(world.admin, 'POST', '/explain/preview', { master: 'm1', minion_id: 'web-1', ...body });
  const buildSetChange = (name: string, overrides: object) => ({ op: 'set', ...root, name, ...overrides });
  const fetchWarnings = async (body: object) => {
    // On a busy machine, a preview may give up on the checks.
    const response = await waitFor('the checks to finish', async () => {
      const attempt = await preview(body);
      return String(toPlainBody(attempt).warnings).includes('did not finish') ? undefined : attempt;
    });
    assert.equal(response.status, 200, JSON.stringify(toPlainBody(response)));
    return toPlainBody(response).warnings;
  };

  before(async () => {
    world = await startApiWorld({ start: inProcess });
    await sendPlain(world.admin, 'POST', '/masters', { id: 'm1' });
    await sendPlain(world.admin, 'POST', '/pillars', {
      ...root,
      name: 'sealed',
      value: 's',
      is_secret: true,
    });
    const merger = await world.bus.connectAs('pillar-merger');
    const echoRoute = createBusRoute(mergerExplain, async (request) => {
      requests.push(request);
      if (request.past !== undefined) throw new ColonnadeError('too_large', 'the answer is too large');
      const { master, minion_id, pillarenv, changes = [] } = request;
      const keys = changes.map(({ name, is_secret, op: _, ...location }, change) => {
        return { name, is_secret, value: null, winner: { pid: null, ...location, change }, overrode: [] };
      });
      return { clock: 1, master, minion_id, pillarenv, scopes: [], keys };
    });
    await merger.serve({ name: 'pillar-merger', version: '0.1.0', description: 'test' }, [echoRoute]);
  });
  after(() => world[Symbol.asyncDispose]());

  test('values are not sent, and no secret appears in the response or the audit log', async () => {
    const changes = [
      buildSetChange('open', { value: [PLAIN] }),
      buildSetChange('password', { value: SECRET, is_secret: true }),
      buildSetChange('sealed', { value: SECRET }),
      buildSetChange('no_value', { is_secret: true }),
    ];
    const response = await preview({ changes });
    assert.equal(response.status, 200, JSON.stringify(toPlainBody(response)));
    const keys = toPlainBody(response).keys as { name: string; value: unknown; is_secret: boolean }[];
    assert.deepEqual(
      keys.map(({ name, value, is_secret }) => [name, value, is_secret]),
      [
        ['open', [PLAIN], false],
        ['password', '*******', true],
        ['sealed', '*******', true],
        ['no_value', '*******', true],
      ],
    );
    const request = JSON.stringify(requests.at(-1));
    assert.ok(!request.includes(PLAIN) && !request.includes('horse'), request);
    const hidden = toPlainBody(await preview({ changes, values: 'omit' })).keys as { value: unknown }[];
    assert.deepEqual(
      hidden.map(({ value }) => value),
      [null, null, null, null],
    );
    const findPreviewRecords = async () => {
      const records = await readAuditRecords(world.bus);
      const matches = records.filter(({ requestURI, stage }) => {
        return requestURI === '/explain/preview' && stage === 'ResponseComplete';
      });
      return matches.length >= 2 ? matches : undefined;
    };
    const previewRecords = await waitFor('the records of both', findPreviewRecords);
    for (const { verb, objectRef } of previewRecords) {
      assert.equal(verb, 'get');
      assert.deepEqual(
        [objectRef?.namespace, objectRef?.name, objectRef?.subresource],
        ['m1', 'web-1', 'explain'],
      );
    }
    const stored = (await readStream(world.bus, AUDIT_STREAM)).map(({ data }) => data.toString());
    assert.ok(!stored.join().includes('horse'));
  });

  test('a change that could not be written is rejected, with its position', async () => {
    const before = requests.length;
    const tooManyChanges = Array.from({ length: 201 }, (_, i) => buildSetChange(`n${i}`, { value: 1 }));
    const refusedCases = [
      [[buildSetChange('a', {})], 422, 'unprocessable', 'changes.0.value'],
      [
        [buildSetChange('a', { value: 1 }), buildSetChange('a', { value: 2 })],
        422,
        'unprocessable',
        'changes.1.name',
      ],
      [[{ op: 'delete', ...root, name: 'none' }], 422, 'unprocessable', 'changes.0.name'],
      [[{ op: 'delete', ...root, name: 'sealed', value: 1 }], 422, 'unprocessable', 'changes.0.value'],
      [[buildSetChange('a', { value: { $enc: {} } })], 422, 'value_invalid', 'changes.0.value'],
      [[buildSetChange('_errors', { value: 1 })], 422, 'unprocessable', 'changes.0.name'],
      [
        [{ op: 'set', tgt_type: 'minion', minion_id: 'x', master: 'm1', name: 'a', value: 1 }],
        422,
        'unknown_minion',
        'changes.0.minion_id',
      ],
      [tooManyChanges, 422, 'unprocessable', 'changes'],
    ] as const;
    for (const [changes, status, code, field] of refusedCases) {
      assertProblem(await preview({ changes }), status, code, field);
    }
    assertProblem(await preview({ collections: ['none'] }), 422, 'unprocessable', 'collections.0');
    assert.equal(requests.length, before, 'no merger was asked');
  });

  test('a preview says why its changes could not be saved', async () => {
    const fetchChangeWarnings = (...changes: object[]) => fetchWarnings({ changes });
    await sendPlain(
      world.admin,
      'PUT',
      '/masters/m1/minions/other',
      { collections: [] },
      { 'if-none-match': '*' },
    );
    const outline = {
      given: { '!secret': SECRET },
      shared: { '!generate': { type: 'password' } },
      own: { '!generate': { type: 'password', per: 'minion' } },
      copy: { '!secret-ref': 'fields:given' },
      copyOfOwn: { '!secret-ref': 'fields:own' },
      copyOfShared: { '!secret-ref': 'fields:shared' },
    };
    assert.equal(
      await fetchChangeWarnings(
        buildSetChange('fields', { outline }),
        buildSetChange('sealed', { value: SECRET }),
      ),
      undefined,
    );
    const broken = String(
      await fetchChangeWarnings(buildSetChange('app', { outline: { '!ref': 'nowhere' } })),
    );
    assert.match(broken, /^saving this would be refused: this would break references: .*m1\/other/u);
    const grain = buildSetChange('site', { outline: { '!ref': 'colonnade:grains' } });
    assert.match(
      String(await fetchChangeWarnings(grain)),
      /^saving this would be refused: site: name one grain/u,
    );
  });

  test('past scopes that are too large are rejected with a suggested alternative', async () => {
    const response = await preview({ at: 1, values: 'omit' });
    assertProblem(response, 422, 'unprocessable', 'at');
    assert.match(
      String(toPlainBody(response).detail),
      /over 4 MiB: ask for some of its environments with pillarenv/u,
    );
    for (const at of [-1, 1.5, 'noon', '2026-01-01', null]) {
      assertProblem(await preview({ at }), 422, 'unprocessable', 'at');
    }
  });

  test('a moved collection is sent with its new parent, but is not actually moved', async () => {
    for (const [id, parent_id] of [['web'], ['shop', 'web'], ['db']])
      await sendPlain(world.admin, 'POST', '/collections', { id, name: id, parent_id: parent_id ?? null });
    await sendPlain(
      world.admin,
      'PUT',
      '/masters/m1/minions/shop-1',
      { collections: ['shop'] },
      { 'if-none-match': '*' },
    );
    const move = (collection_id: string, parent_id: string | null, overrides = {}) =>
      preview({ minion_id: 'shop-1', moved: { collection_id, parent_id }, ...overrides });
    for (const parent of ['db', null]) {
      assert.equal((await move('shop', parent)).status, 200);
      const { collections, tree } = (requests.at(-1) as { former: PastMemberships }).former;
      assert.deepEqual(
        [collections, tree.find(({ id }) => id === 'shop')?.parent_id ?? null],
        [['shop'], parent],
      );
      assert.equal(
        tree.some(({ id }) => id === 'db'),
        parent === 'db',
      );
    }
    assert.equal(toPlainBody(await sendPlain(world.admin, 'GET', '/collections/shop')).parent_id, 'web');
    assertProblem(await move('web', 'shop'), 422, 'unprocessable', 'moved.parent_id');
    assertProblem(await move('web', 'none'), 422, 'unprocessable', 'moved.parent_id');
    assertProblem(await move('none', 'db'), 422, 'unprocessable', 'moved.collection_id');
    assertProblem(await move('shop', 'db', { at: 1 }), 422, 'unprocessable', 'moved');
  });

  test('memberships and moves are checked like their writes, and nothing is stored', async () => {
    const create = async (method: 'PUT' | 'POST', url: string, body: object) => {
      const response = await sendPlain(world.admin, method, url, body, { 'if-none-match': '*' });
      assert.ok(response.status < 300, JSON.stringify(toPlainBody(response)));
    };
    for (const id of ['free', 'strict', 'held']) await create('POST', '/collections', { id, name: id });
    await create('POST', '/collections', { id: 'listed', name: 'listed.sls (not proved)' });
    await create('PUT', '/masters/m1/minions/dry-1', { collections: ['free', 'listed'] });
    const port = { tgt_type: 'collection', tgt_id: 'strict', name: 'port', value: 'text' };
    await sendPlain(world.admin, 'POST', '/pillars', port);
    await create('PUT', '/schemas/root%3Aport', { schema: { type: 'integer' } });
    await world.createToken(['viewer'], 'ann');
    await create('PUT', '/protections/prod', { collection: 'held', approvers: ['ann'] });
    const fetchWarningText = (body: object) => fetchWarnings({ minion_id: 'dry-1', ...body }).then(String);
    assert.equal(await fetchWarningText({ collections: ['free'] }), 'undefined');
    const violationPattern = /^saving this would be refused: .*must be integer/u;
    assert.match(await fetchWarningText({ collections: ['strict'] }), violationPattern);
    assert.match(
      await fetchWarningText({ moved: { collection_id: 'free', parent_id: 'strict' } }),
      violationPattern,
    );
    assert.match(
      await fetchWarningText({ collections: ['held'], with_rules: true }),
      /^the protection prod holds/u,
    );
    assert.match(
      await fetchWarningText({ minion_id: 'new-1', with_rules: true }),
      /^new-1 is in none of the/u,
    );
    const { collections } = toPlainBody(await sendPlain(world.admin, 'GET', '/masters/m1/minions/dry-1'));
    assert.deepEqual(collections, ['free', 'listed']);
  });

  test('joining a collection with a broken reference gets a warning, and is still allowed', async () => {
    await sendPlain(world.admin, 'POST', '/collections', { id: 'broken', name: 'broken' });
    const pillar = { tgt_type: 'collection', tgt_id: 'broken', name: 'x', outline: { '!ref': 'nowhere:y' } };
    assert.equal((await sendPlain(world.admin, 'POST', '/pillars', pillar)).status, 201);
    const body = { collections: ['broken'] };
    const warnings = await fetchWarnings({ minion_id: 'other', ...body, with_rules: true });
    assert.match(String(warnings), /^this would break references: x for m1\/other: /u);
    const written = await sendPlain(world.admin, 'PUT', '/masters/m1/minions/other', body, {
      'if-match': '*',
    });
    assert.equal(written.status, 200);
  });

  test('a change that hides a mapping from the minion gets a warning', async () => {
    const inheritedPillar = { tgt_type: 'collection', tgt_id: 'web', name: 'sshd', value: { port: 22 } };
    assert.equal((await sendPlain(world.admin, 'POST', '/pillars', inheritedPillar)).status, 201);
    const change = { op: 'set', tgt_type: 'collection', collection_id: 'shop', name: 'sshd' };
    const fetchValueWarnings = (value: object) =>
      fetchWarnings({ minion_id: 'shop-1', changes: [{ ...change, value }] });
    assert.match(
      String(await fetchValueWarnings({ root: false })),
      /^sshd is not deep-merged, .* hides sshd:port/u,
    );
    assert.equal(await fetchValueWarnings({ port: 23 }), undefined);
  });

  test("a rule's preview names the protection that would hold it", async () => {
    const rule = { field: 'minion_id', op: 'eq', value: 'shop-1' };
    for (const url of ['/collections/held/rule', '/collections/free/rule']) {
      const { warnings } = toPlainBody(await sendPlain(world.admin, 'POST', `${url}/preview`, { rule }));
      assert.deepEqual(warnings, ['the protection prod holds this change, so it needs approval']);
      assert.equal((await sendPlain(world.admin, 'PUT', url, rule, { 'if-match': '*' })).status, 409);
    }
  });

  test('scoped roles cannot preview a whole pillar', async () => {
    const scoped = await world.createScopedClient([{ role: 'editor', tgt_types: ['minion'] }]);
    const body = { master: 'm1', minion_id: 'web-1' };
    assertProblem(await sendPlain(scoped, 'POST', '/explain/preview', body), 403, 'forbidden');
  });
});
