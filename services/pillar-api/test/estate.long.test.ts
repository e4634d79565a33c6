import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { createBusRoute } from '@colonnade/bus';
import { ColonnadeError, eventSubject, mergerExplain } from '@colonnade/contracts';
import { openSqliteReader } from '@colonnade/estate-store';
import {
  type ApiWorld,
  assertProblem,
  readStream,
  requireEtag,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { parseValue, stringifyCanonical, stringifyOrdered } from '@colonnade/value';

describe('the estate over HTTP', () => {
  let world: ApiWorld;
  before(async () => {
    world = await startApiWorld();
    const { admin } = world;
    const master = await sendPlain(admin, 'POST', '/masters', {
      id: 'm1',
      envs: ['prod'],
      on_unknown_minion: 'refuse',
    });
    assert.equal(master.status, 201);
    for (const [id, parent_id] of [
      ['c1', null],
      ['c2', 'c1'],
      ['c3', 'c2'],
    ]) {
      const created = await sendPlain(admin, 'POST', '/collections', { id, name: `n-${id}`, parent_id });
      assert.equal(created.status, 201);
    }
    const put = await putMinion('web-1', ['c1', 'c3'], { 'if-none-match': '*' });
    assert.equal(put.status, 201);
  });
  after(() => world[Symbol.asyncDispose]());

  const putMinion = (id: string, collections: string[], headers: Record<string, string>) =>
    sendPlain(world.admin, 'PUT', `/masters/m1/minions/${encodeURIComponent(id)}`, { collections }, headers);
  const create = (body: object, headers?: Record<string, string>) =>
    sendPlain(world.admin, 'POST', '/pillars', body, headers);
  const list = async (filter: object) =>
    toPlainBody(await sendPlain(world.admin, 'POST', '/pillars/list', filter)) as {
      items: Record<string, unknown>[];
      next_cursor: string | null;
    };

  test('the server resolves tgt_id and pillarenv, regardless of what the client sends', async () => {
    const root = toPlainBody(await create({ tgt_type: 'root', name: 'r', value: 1, pillarenv: 'prod' }));
    const minion = toPlainBody(
      await create({
        tgt_type: 'minion',
        minion_id: 'web-1',
        master: 'm1',
        name: 'r',
        value: 1,
        pillarenv: 'base',
      }),
    );
    const collection = toPlainBody(
      await create({ tgt_type: 'collection', tgt_id: 'c3', name: 'r', value: 1 }),
    );
    const summaries = [root, minion, collection].map((pillar) => [
      pillar.tgt_type,
      pillar.tgt_id,
      pillar.pillarenv,
      pillar.created_by,
    ]);
    assert.deepEqual(summaries, [
      ['root', 'root', 'base', 'bootstrap-admin'],
      ['minion', 'web-1', 'minion_id:web-1;master:m1', 'bootstrap-admin'],
      ['collection', 'c3', 'collection:c3;user:bootstrap-admin', 'bootstrap-admin'],
    ]);
  });

  test('values round-trip unchanged: integers, floats, 64-bit numbers, any string and unusual keys', async () => {
    const value =
      '{"":null,"__proto__":{"constructor":1},"big":-9223372036854775808,"float":1.0,"int":1,"list":[[],{},true],"small":1e-07,"text":"\\u2028 ж 😀 \\u0000"}';
    const created = await world.admin.send(
      'POST',
      '/pillars',
      parseValue(`{"tgt_type":"root","name":"kinds","value":${value}}`),
    );
    assert.equal(created.status, 201);
    const pid = toPlainBody(created).pid;
    const fetched = (await world.admin.send('GET', `/pillars/${pid}`)).value as { value: never };
    assert.equal(stringifyCanonical(fetched.value), stringifyCanonical(parseValue(value)));
    const secret = await world.admin.send(
      'POST',
      '/pillars',
      parseValue(`{"tgt_type":"root","name":"secret kinds","is_secret":true,"value":${value}}`),
    );
    const revealed = (await world.admin.send('POST', `/pillars/${toPlainBody(secret).pid}/reveal`)).value as {
      value: never;
    };
    assert.equal(stringifyCanonical(revealed.value), stringifyCanonical(parseValue(value)));
  });

  test('creating a pillar returns the same representation as reading it afterward', async () => {
    const contents = [
      '"value":{"b":1.0,"2":[{"z":1,"a":2}],"a":null}',
      '"value":"hush","is_secret":true',
      '"value":{"b":1,"a":2},"hidden":true',
      '"outline":{"b":1,"a":2}',
    ];
    for (const [i, content] of contents.entries()) {
      const body = parseValue(`{"tgt_type":"root","name":"as read ${i}",${content}}`);
      const created = await world.admin.call('POST', '/pillars', body);
      const fetched = await world.admin.call('GET', `/pillars/${toPlainBody(created).pid}`);
      assert.equal(stringifyOrdered(created.value ?? null), stringifyOrdered(fetched.value ?? null));
      await world.admin.call('DELETE', `/pillars/${toPlainBody(created).pid}`, undefined, {
        'if-match': requireEtag(created),
      });
    }
  });

  test('a secret is encrypted before it is stored, masked wherever it is shown, and revealed on request', async () => {
    const secret = 'correct horse battery staple';
    const created = await create({
      tgt_type: 'minion',
      minion_id: 'web-1',
      master: 'm1',
      name: 's',
      value: secret,
      is_secret: true,
    });
    const { pid, value } = toPlainBody(created);
    assert.equal(value, '*******');
    assert.equal(toPlainBody(await world.admin.send('GET', `/pillars/${pid}`)).value, '*******');
    assert.equal((await list({ minion_id: 'web-1', name: 's' })).items[0]?.value, '*******');
    const versions = toPlainBody(await world.admin.send('GET', `/pillars/${pid}/versions`)) as {
      items: { value: unknown }[];
    };
    assert.deepEqual(
      versions.items.map((version) => version.value),
      ['*******'],
    );
    const revealed = await world.admin.send('POST', `/pillars/${pid}/reveal`);
    assert.equal(toPlainBody(revealed).value, secret);
    assert.equal(revealed.headers.get('cache-control'), 'no-store');
    assertProblem(
      await world.admin.send(
        'POST',
        `/pillars/${toPlainBody(await create({ tgt_type: 'root', name: 'open', value: 1 })).pid}/reveal`,
      ),
      409,
      'conflict',
    );
  });

  test('an encrypted value is stored as is if it decrypts for this pillar', async () => {
    const created = await create({ tgt_type: 'root', name: 'carried', value: 'cargo', is_secret: true });
    await using reader = await openSqliteReader({ path: world.storePath });
    const readSealedValue = async () => {
      const query = { since: undefined, scopes: ['base'], collections: false, masters: [], minions: [] };
      return (await reader.snapshot(query)).scopes.get('base')?.find((pillar) => pillar.name === 'carried')
        ?.value;
    };
    const before = await readSealedValue();
    await world.admin.send('DELETE', `/pillars/${toPlainBody(created).pid}`, undefined, {
      'if-match': requireEtag(created),
    });
    assert.ok(before !== undefined);
    const recreated = await world.admin.send('POST', '/pillars', {
      tgt_type: 'root',
      name: 'carried',
      is_secret: true,
      value: before,
    });
    assert.equal(recreated.status, 201, JSON.stringify(toPlainBody(recreated)));
    assert.equal(stringifyCanonical((await readSealedValue()) ?? null), stringifyCanonical(before));
    assert.equal(
      toPlainBody(await world.admin.send('POST', `/pillars/${toPlainBody(recreated).pid}/reveal`)).value,
      'cargo',
    );
  });

  test('an ETag is never reused, even after reverting a change or recreating a pillar', async () => {
    const seen = new Set<string>();
    let created = await create({ tgt_type: 'root', name: 'etag', value: 1 });
    for (let round = 0; round < 3; round += 1) {
      const first = requireEtag(created);
      const url = `/pillars/${toPlainBody(created).pid}`;
      const second = requireEtag(
        await sendPlain(world.admin, 'PUT', url, { value: 2 }, { 'if-match': first }),
      );
      const third = requireEtag(
        await sendPlain(world.admin, 'PUT', url, { value: 1 }, { 'if-match': second }),
      );
      for (const etag of [first, second, third]) assert.ok(!seen.has(etag) && seen.add(etag));
      assertProblem(
        await sendPlain(world.admin, 'PUT', url, { value: 3 }, { 'if-match': first }),
        412,
        'precondition_failed',
      );
      assert.equal(requireEtag(await world.admin.send('GET', url)), third);
      await world.admin.call('DELETE', url, undefined, { 'if-match': third });
      assertProblem(
        await sendPlain(world.admin, 'PUT', url, { value: 3 }, { 'if-match': third }),
        404,
        'not_found',
      );
      created = await create({ tgt_type: 'root', name: 'etag', value: 1 });
    }
    const list = `"nope.x.1", ${requireEtag(created)}`;
    assert.equal(
      (
        await world.admin.send('DELETE', `/pillars/${toPlainBody(created).pid}`, undefined, {
          'if-match': list,
        })
      ).status,
      204,
    );
  });

  test('the history of a pillar outlives it', async () => {
    const created = await create({ tgt_type: 'root', name: 'history', value: 'a' });
    const url = `/pillars/${toPlainBody(created).pid}`;
    const put = await sendPlain(
      world.admin,
      'PUT',
      url,
      { value: 'b' },
      { 'if-match': requireEtag(created) },
    );
    await world.admin.call('DELETE', url, undefined, { 'if-match': requireEtag(put) });
    const { items } = toPlainBody(await world.admin.send('GET', `${url}/versions`)) as {
      items: { op: string; value: string }[];
    };
    assert.deepEqual(
      items.map((version) => [version.op, version.value]),
      [
        ['create', 'a'],
        ['update', 'b'],
        ['delete', 'b'],
      ],
    );
    const fetchPage = async (query: string) =>
      toPlainBody(await world.admin.send('GET', `${url}/versions?${query}`)) as {
        items: { op: string }[];
        next_cursor: string | null;
      };
    const first = await fetchPage('limit=2');
    assert.deepEqual(
      first.items.map((version) => version.op),
      ['create', 'update'],
    );
    const second = await fetchPage(`limit=2&cursor=${first.next_cursor}`);
    assert.deepEqual([second.items.map((version) => version.op), second.next_cursor], [['delete'], null]);
    assertProblem(await world.admin.send('GET', '/pillars/never/versions'), 404, 'not_found');
  });

  test('lists show only root and minion pillars, apply filters, and page without gaps or repeats', async () => {
    for (const id of ['db-1', 'db-2'])
      assert.equal((await putMinion(id, [], { 'if-none-match': '*' })).status, 201);
    for (let i = 0; i < 25; i += 1) {
      const target =
        i % 2 === 0
          ? { tgt_type: 'root' }
          : { tgt_type: 'minion', minion_id: `db-${1 + (i % 3 === 0 ? 1 : 0)}`, master: 'm1' };
      assert.equal((await create({ ...target, name: `page-${i}`, value: i })).status, 201);
    }
    const walk = async (filter: object) => {
      const pids: unknown[] = [];
      let cursor: string | null = null;
      do {
        const page: Awaited<ReturnType<typeof list>> = await list({
          ...filter,
          limit: 4,
          ...(cursor === null ? {} : { cursor }),
        });
        pids.push(...page.items.map((pillar) => pillar.pid));
        for (const pillar of page.items) assert.ok(['root', 'minion'].includes(String(pillar.tgt_type)));
        cursor = page.next_cursor;
      } while (cursor !== null);
      assert.equal(new Set(pids).size, pids.length);
      return pids.length;
    };
    const fullList = await list({ limit: 500 });
    assert.equal(await walk({}), fullList.items.length);
    const count = (predicate: (pillar: Record<string, unknown>) => boolean) =>
      fullList.items.filter(predicate).length;
    assert.equal(
      await walk({ tgt_type: 'root' }),
      count((pillar) => pillar.tgt_type === 'root'),
    );
    assert.equal(
      await walk({ minion_id: 'db-1' }),
      count((pillar) => pillar.tgt_id === 'db-1'),
    );
    assert.equal(
      await walk({ master: 'm1' }),
      count((pillar) => pillar.tgt_type === 'minion'),
    );
    assert.equal(
      await walk({ master: 'm1', minion_id: 'db-2' }),
      count((pillar) => pillar.tgt_id === 'db-2'),
    );
    // All filters apply together, and a minion's own pillars belong to no regular environment.
    assert.ok(count((pillar) => pillar.tgt_id === 'db-2') > 0);
    assert.equal(await walk({ env: 'dev', minion_id: 'db-2' }), 0);
    assert.equal(await walk({ env: 'dev', minion_id: 'db-2', master: 'm1' }), 0);
    assert.equal(await walk({ name: 'page-3' }), 1);
    assert.equal(await walk({ name: 'page-none' }), 0);
    assertProblem(
      await sendPlain(world.admin, 'POST', '/pillars/list', { tgt_type: 'root', master: 'm1' }),
      422,
      'unprocessable',
      'tgt_type',
    );
  });

  test('a page holds at most a few megabytes of values, and returns a cursor for the rest', async () => {
    const value = 'x'.repeat(250_000);
    for (let i = 0; i < 20; i += 1) {
      assert.equal(
        (await create({ tgt_type: 'minion', minion_id: 'web-1', master: 'm1', name: `large-${i}`, value }))
          .status,
        201,
      );
    }
    const first = await list({ minion_id: 'web-1', limit: 500 });
    assert.ok(first.items.length < 20, `${first.items.length} rows`);
    const second = await list({ minion_id: 'web-1', limit: 500, cursor: first.next_cursor });
    assert.equal(second.next_cursor, null);
    const names = [...first.items, ...second.items]
      .map((pillar) => String(pillar.name))
      .filter((name) => name.startsWith('large-'));
    assert.equal(new Set(names).size, 20);
  });

  test('a collection lists its ancestors, inherits its owner, can move, and can be deleted only when unused', async () => {
    const url = '/collections/c3';
    const fetched = toPlainBody(await world.admin.send('GET', url)) as {
      ancestors: { id: string }[];
      owner: string;
    };
    assert.deepEqual(
      fetched.ancestors.map((ancestor) => ancestor.id),
      ['c1', 'c2'],
    );
    const child = await sendPlain(await world.createClient(['editor'], 'ed'), 'POST', '/collections', {
      id: 'c4',
      name: 'x',
      parent_id: 'c3',
    });
    assert.equal(toPlainBody(child).owner, 'bootstrap-admin');
    assertProblem(
      await sendPlain(world.admin, 'POST', '/collections', { name: 'x', parent_id: 'c3', owner: 'ed' }),
      422,
      'unprocessable',
      'owner',
    );
    const moved = await sendPlain(
      world.admin,
      'PATCH',
      '/collections/c4',
      { parent_id: null, name: 'y' },
      { 'if-match': requireEtag(child) },
    );
    assert.deepEqual([toPlainBody(moved).parent_id, toPlainBody(moved).name], [null, 'y']);
    const deleted = await world.admin.send('DELETE', url, undefined, {
      'if-match': requireEtag(await world.admin.send('GET', url)),
    });
    assertProblem(deleted, 409, 'conflict');
    assert.equal(
      (await world.admin.send('DELETE', '/collections/c4', undefined, { 'if-match': requireEtag(moved) }))
        .status,
      204,
    );
    const other = await sendPlain(await world.createClient(['editor'], 'ed'), 'POST', '/collections', {
      name: 'of ed',
    });
    const crossOwnerMove = await sendPlain(
      world.admin,
      'PATCH',
      `/collections/${toPlainBody(other).id}`,
      { parent_id: 'c1' },
      { 'if-match': requireEtag(other) },
    );
    assertProblem(crossOwnerMove, 409, 'conflict', 'owner');
  });

  test("a collection's pillars can be found through the collection, and are named in conflicts", async () => {
    await sendPlain(world.admin, 'POST', '/collections', { id: 'found', name: 'found' });
    const pillar = { tgt_type: 'collection', collection_id: 'found', name: 'lost' };
    const { pid } = toPlainBody(await create({ ...pillar, value: 'canary-in-found', is_secret: true }));
    const duplicate = await create({ ...pillar, value: 1 });
    assertProblem(duplicate, 409, 'already_exists');
    assert.ok(String(toPlainBody(duplicate).detail).endsWith(`: /pillars/${pid}`));
    const fetched = await world.admin.send('GET', '/collections/found');
    assert.deepEqual(toPlainBody(fetched).pillars, [{ pid, name: 'lost', is_secret: true }]);
    assert.equal(toPlainBody(fetched).pillars_more, false);
    const refusedDeletion = await world.admin.send('DELETE', '/collections/found', undefined, {
      'if-match': requireEtag(fetched),
    });
    assertProblem(refusedDeletion, 409, 'conflict');
    assert.match(String(toPlainBody(refusedDeletion).detail), /has pillars: GET \/collections\/found names/u);
    const inUse = { kind: 'collection', obstacle: 'pillars', summary: 'the collection has pillars' };
    assert.deepEqual(
      [toPlainBody(refusedDeletion).reason, toPlainBody(refusedDeletion).details],
      ['in_use', inUse],
    );
    const refused = await sendPlain(world.admin, 'POST', '/pillars/list', { tgt_type: 'collection' });
    assert.match(String(toPlainBody(refused).detail), /^tgt_type: must be .*GET \/collections\/\{id\}/u);
  });

  test('a minion keeps the order of its collections, and a master with minions cannot be deleted', async () => {
    const url = '/masters/m1/minions/web-1';
    const fetched = await world.admin.send('GET', url);
    assert.deepEqual(toPlainBody(fetched).collections, ['c1', 'c3']);
    assertProblem(await putMinion('web-1', [], { 'if-none-match': '*' }), 412, 'precondition_failed');
    const put = await putMinion('web-1', ['c3', 'c1'], { 'if-match': requireEtag(fetched) });
    assert.deepEqual([put.status, toPlainBody(put).collections], [200, ['c3', 'c1']]);
    assertProblem(
      await putMinion('new', [], { 'if-match': requireEtag(fetched) }),
      412,
      'precondition_failed',
    );
    const members = toPlainBody(await world.admin.send('GET', '/masters/m1/minions?collection=c3')) as {
      items: { id: string }[];
    };
    assert.deepEqual(
      members.items.map((minion) => minion.id),
      ['web-1'],
    );
    assertProblem(
      await world.admin.send('DELETE', url, undefined, { 'if-match': requireEtag(put) }),
      409,
      'conflict',
    );
    const master = await world.admin.send('GET', '/masters/m1');
    assertProblem(
      await world.admin.send('DELETE', '/masters/m1', undefined, { 'if-match': requireEtag(master) }),
      409,
      'conflict',
    );
    const unusualId = 'mínion %2F "1"';
    const created = await putMinion(unusualId, [], { 'if-none-match': '*' });
    const response = await world.admin.send('GET', created.headers.get('location') ?? '');
    assert.equal(toPlainBody(response).id, unusualId);
  });

  test('registering a master returns everything a Salt admin needs, and its token can be replaced', async () => {
    const created = await sendPlain(world.admin, 'POST', '/masters', { id: 'm2', token_lifetime_s: 3600 });
    const { token, bridge, token_ids } = toPlainBody(created) as {
      token: { jti: string; token: string };
      bridge: { redis_user: string; redis_password: string; redis_acl_rules: string[] };
      token_ids: string[];
    };
    assert.deepEqual(token_ids, [token.jti]);
    assert.equal(bridge.redis_user, 'master-m2');
    assert.ok(!bridge.redis_acl_rules.join(' ').includes(bridge.redis_password));
    assertProblem(
      await sendPlain(world.admin, 'POST', '/masters', { id: 'm2' }),
      409,
      'already_exists',
      'id',
    );
    const nextToken = toPlainBody(await world.admin.send('POST', '/masters/m2/tokens')) as { jti: string };
    assert.equal((await world.admin.send('DELETE', `/masters/m2/tokens/${token.jti}`)).status, 204);
    assertProblem(await world.admin.send('DELETE', `/masters/m2/tokens/${token.jti}`), 404, 'not_found');
    const current = await world.admin.send('GET', '/masters/m2');
    assert.deepEqual(toPlainBody(current).token_ids, [nextToken.jti]);
    const put = await sendPlain(
      world.admin,
      'PUT',
      '/masters/m2',
      { envs: ['qa'], on_unknown_minion: 'refuse' },
      { 'if-match': requireEtag(current) },
    );
    assert.deepEqual([toPlainBody(put).envs, toPlainBody(put).token_ids], [['qa'], [nextToken.jti]]);
    assert.equal(
      (await world.admin.send('DELETE', '/masters/m2', undefined, { 'if-match': requireEtag(put) })).status,
      204,
    );
  });

  test('a master has at most 16 tokens', async () => {
    await world.admin.call('POST', '/masters', parseValue('{"id":"m3"}'));
    for (let i = 1; i < 16; i += 1)
      assert.equal((await world.admin.send('POST', '/masters/m3/tokens')).status, 201);
    assertProblem(await world.admin.send('POST', '/masters/m3/tokens'), 409, 'conflict');
  });

  test('events describe what happened and never contain a value', async () => {
    const canary = 'canary-in-an-event';
    const created = await create({ tgt_type: 'root', name: 'evented', value: canary });
    const subject = `/pillars/${toPlainBody(created).pid}`;
    const event = await waitFor('the event', async () => {
      const messages = await readStream(world.bus, 'EVENTS');
      return messages.find((message) => message.data.includes(subject));
    });
    assert.equal(event.subject, eventSubject('pillar.created'));
    assert.ok(!event.data.includes(canary));
    const { data, clock, type } = JSON.parse(event.data.toString()) as Record<string, unknown>;
    assert.equal(type, 'colonnade.pillar.created.v1');
    assert.equal(clock, String(toPlainBody(created).clock));
    const { tgt_type, tgt_id, pillarenv, pid } = toPlainBody(created);
    assert.deepEqual(data, { is_secret: false, name: 'evented', pid, pillarenv, tgt_id, tgt_type });
  });

  test('explain returns 503 without a merger', async () => {
    assertProblem(await world.admin.send('GET', '/explain?master=m1&minion_id=web-1'), 503, 'unavailable');
  });

  test('an explanation that is too large for a message suggests an alternative that works', async () => {
    const merger = await world.bus.connectAs('pillar-merger');
    const target = { tgt_type: 'root', tgt_id: 'root', pillarenv: 'base' } as const;
    const created = toPlainBody(await create({ tgt_type: 'root', name: 'large', value: 1 }));
    const keys = ['open', 'secret'].map((name) => ({
      name,
      is_secret: name === 'secret',
      value: null,
      winner: { pid: String(created.pid), ...target },
      overrode: [],
    }));
    const tooLarge = createBusRoute(mergerExplain, async ({ omit_values, master, minion_id, pillarenv }) => {
      if (omit_values !== true)
        throw new ColonnadeError('too_large', 'the answer is too large for one message');
      return { clock: Number(created.clock), master, minion_id, pillarenv, scopes: ['base'], keys };
    });
    await merger.serve({ name: 'pillar-merger', version: '0.1.0', description: 'test' }, [tooLarge]);
    const response = await world.admin.send('GET', '/explain?master=m1&minion_id=web-1');
    assertProblem(response, 422, 'unprocessable', 'values');
    assert.match(String(toPlainBody(response).detail), /over 4 MiB: ask with values=omit/u);
    const shortResponse = await world.admin.send('GET', '/explain?master=m1&minion_id=web-1&values=omit');
    const values = (toPlainBody(shortResponse).keys as { value: unknown }[]).map(({ value }) => value);
    assert.deepEqual([shortResponse.status, values], [200, [null, null]]);
  });

  test('HEAD returns the same status and headers as GET, without a body', async () => {
    const created = await sendPlain(world.admin, 'POST', '/pillars', {
      tgt_type: 'root',
      name: 'head',
      value: 1,
    });
    const head = async (path: string, token = world.adminToken) => {
      const headers = { authorization: `Bearer ${token}` };
      const response = await fetch(new URL(path, world.api.url), { method: 'HEAD', headers });
      assert.equal(await response.text(), '');
      return response;
    };
    const response = await head(`/pillars/${toPlainBody(created).pid}`);
    assert.deepEqual([response.status, response.headers.get('etag')], [200, requireEtag(created)]);
    const statuses = [];
    for (const path of ['/pillars/nothing', '/nowhere', '/masters', '/metrics', '/readyz', '/pillars/list'])
      statuses.push((await head(path)).status);
    assert.deepEqual(statuses, [404, 404, 200, 200, 200, 404]);
    assert.equal((await head('/masters', 'x')).status, 401);
    const wrongMethodResponse = await world.admin.send('PATCH', '/masters');
    assert.deepEqual(
      [wrongMethodResponse.status, wrongMethodResponse.headers.get('allow')],
      [405, 'GET, HEAD, POST'],
    );
    for (const [method, path, status] of [
      ['QUERY', '/import', 405],
      ['PATCH', '/masters', 405],
      ['POST', '/nowhere', 404],
    ] as const) {
      for (const type of ['application/yaml', 'text/csv']) {
        const headers = { authorization: `Bearer ${world.adminToken}`, 'content-type': type };
        const response = await fetch(new URL(path, world.api.url), { method, headers, body: 'a: 1' });
        assert.equal(response.status, status, `${method} ${path} ${type}`);
      }
    }
  });
});
