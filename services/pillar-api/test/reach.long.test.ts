import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { ApiClient } from '@colonnade/embedded';
import {
  type ApiWorld,
  assertProblem,
  readAuditRecords,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';

/** The minions of master `m1`, with their collections. `m2` has a minion with the same ID as one of them. */
const MINIONS: Readonly<Record<string, readonly string[]>> = {
  'db-1': [],
  'web-1': ['web'],
  'web-2': ['web', 'shop'],
  'shop-1': ['eu'],
  // These two IDs sort in opposite orders in UTF-16 and UTF-8.
  '\u{ff5e}': ['web'],
  '\u{1f600}': [],
};

describe('the minions a pillar reaches', () => {
  let world: ApiWorld;

  const send = async (method: string, url: string, body: unknown, headers?: Record<string, string>) => {
    const response = await sendPlain(world.admin, method, url, body, headers);
    assert.ok(response.status < 300, JSON.stringify(toPlainBody(response)));
    return toPlainBody(response);
  };
  const createPillar = async (body: Record<string, unknown>) =>
    String((await send('POST', '/pillars', { name: 'n', value: 1, ...body })).pid);
  const put = (master: string, id: string, collections: readonly string[]) =>
    send(
      'PUT',
      `/masters/${master}/minions/${encodeURIComponent(id)}`,
      { collections },
      { 'if-none-match': '*' },
    );
  /** Reads all pages, formatting each row as `master/minion` or `master/minion via collection`. */
  const fetchReach = async (pid: string, limit = 500, client: ApiClient = world.admin) => {
    const rows: string[] = [];
    let cursor: unknown;
    do {
      const cursorQuery = typeof cursor === 'string' ? `&cursor=${cursor}` : '';
      const page = toPlainBody(
        await client.call('GET', `/pillars/${pid}/reach?limit=${limit}${cursorQuery}`),
      );
      const items = page.items as { master: string; minion_id: string; collection: string | null }[];
      assert.ok(items.length <= limit);
      for (const { master, minion_id, collection } of items) {
        rows.push(`${master}/${minion_id}${collection === null ? '' : ` via ${collection}`}`);
      }
      cursor = page.next_cursor;
    } while (cursor !== null);
    return rows;
  };

  before(async () => {
    world = await startApiWorld();
    await send('POST', '/masters', { id: 'm1' });
    await send('POST', '/masters', { id: 'm2' });
    await send('POST', '/collections', { id: 'eu', name: 'Europe' });
    await send('POST', '/collections', { id: 'web', name: 'Web', parent_id: 'eu' });
    await send('POST', '/collections', { id: 'shop', name: 'Shop', parent_id: 'web' });
    await send('POST', '/collections', { id: 'us', name: 'America' });
    for (const [id, collections] of Object.entries(MINIONS)) await put('m1', id, collections);
    await put('m2', 'web-1', ['us']);
    await send('POST', '/tasks/templates', { id: 'tpl', name: 'Any', schema: true });
  });
  after(() => world[Symbol.asyncDispose]());

  test('a partial ID finds minions on all masters, if the caller may see them', async () => {
    const findMinions = async (query: string, client = world.admin) => {
      const { items } = toPlainBody(await client.call('GET', `/minions?${query}`));
      return (items as { master: string; id: string }[]).map(({ master, id }) => `${master}/${id}`);
    };
    assert.deepEqual(await findMinions('search=EB-1'), ['m1/web-1', 'm2/web-1']);
    assert.deepEqual(await findMinions('search=web&master=m1&collection=shop'), ['m1/web-2']);
    assert.deepEqual(
      await findMinions('', await world.createScopedClient([{ role: 'viewer', tgt_types: ['root'] }])),
      [],
    );
    assertProblem(await world.admin.send('GET', '/minions?master=m9'), 404, 'not_found');
  });

  test("a root pillar reaches all minions, a minion's pillar only that minion, and a template's none", async () => {
    const root = await createPillar({ tgt_type: 'root' });
    const allMinions = ['db-1', 'shop-1', 'web-1', 'web-2', '\u{ff5e}', '\u{1f600}'].map((id) => `m1/${id}`);
    assert.deepEqual(await fetchReach(root), [...allMinions, 'm2/web-1']);
    assert.deepEqual(await fetchReach(root, 2), [...allMinions, 'm2/web-1']);
    const minion = await createPillar({ tgt_type: 'minion', minion_id: 'web-1', master: 'm2' });
    assert.deepEqual(await fetchReach(minion), ['m2/web-1']);
    assert.deepEqual(await fetchReach(await createPillar({ tgt_type: 'task_tpl', tgt_id: 'tpl' })), []);
    assertProblem(await world.admin.send('GET', '/pillars/none/reach'), 404, 'not_found');
    assertProblem(await world.admin.send('GET', `/pillars/${root}/reach?limit=501`), 422, 'unprocessable');
  });

  test("a collection's pillar reaches its members and its descendants' members once each, at any page size", async () => {
    const createInCollection = (id: string) => createPillar({ tgt_type: 'collection', collection_id: id });
    const eu = await createInCollection('eu');
    const expected = ['m1/shop-1 via eu', 'm1/web-1 via web', 'm1/web-2 via shop', 'm1/\u{ff5e} via web'];
    for (const limit of [1, 2, 3, 500]) assert.deepEqual(await fetchReach(eu, limit), expected);
    assert.deepEqual(await fetchReach(await createInCollection('shop')), ['m1/web-2 via shop']);
    assert.deepEqual(await fetchReach(await createInCollection('us')), ['m2/web-1 via us']);
  });

  test("a live task's pillar reaches the minions it names and the members of its collections", async () => {
    const namedMinions = ['\u{1f600}', 'web-2', 'db-1'].map((minion_id) => ({ master: 'm1', minion_id }));
    const task = await send('POST', '/tasks', {
      tpl_id: 'tpl',
      minions: namedMinions,
      collections: ['web', 'us'],
      pillars: [{ name: 'n', value: 1 }],
    });
    const { pillars } = await send('GET', `/tasks/${task.id}`, undefined);
    const [{ pid } = { pid: '' }] = pillars as { pid: string }[];
    const expected = [
      'm1/db-1',
      'm1/web-1 via web',
      'm1/web-2 via shop',
      'm1/\u{ff5e} via web',
      'm1/\u{1f600}',
      'm2/web-1 via us',
    ];
    for (const limit of [1, 2, 4, 500]) assert.deepEqual(await fetchReach(pid, limit), expected);
    await send('POST', `/tasks/${task.id}/state`, { state: 'cancelled' });
    assert.deepEqual(await fetchReach(pid), []);
  });

  test('scoped roles see only the minions and pillars in their scope', async () => {
    const pid = await createPillar({ tgt_type: 'collection', collection_id: 'web', name: 'scoped' });
    const inWeb = { role: 'viewer', collections: ['web'] };
    assert.deepEqual(
      await fetchReach(pid, 9, await world.createScopedClient([inWeb])),
      [],
      'minions are in no collection scope',
    );
    const withMinions = await world.createScopedClient([inWeb, { role: 'viewer', tgt_types: ['minion'] }]);
    assert.equal((await fetchReach(pid, 9, withMinions)).length, 3);
    const otherViewer = await world.createScopedClient([{ role: 'viewer', collections: ['us'] }]);
    assertProblem(await otherViewer.send('GET', `/pillars/${pid}/reach`), 403, 'forbidden');
  });

  test('a write that breaks references needs force, and health then names the minions', async () => {
    const db = await send('POST', '/pillars', { tgt_type: 'root', name: 'db', value: { host: 'one' } });
    const outline = { host: { '!ref': 'db:host' } };
    await send('POST', '/pillars', { tgt_type: 'collection', collection_id: 'us', name: 'app', outline });
    const fetchReferences = async (client: ApiClient) =>
      (toPlainBody(await client.call('GET', '/references?name=db')).items as { references: unknown }[]).map(
        ({ references }) => references,
      );
    assert.deepEqual(await fetchReferences(world.admin), [[{ field: 'host', tag: '!ref', to: 'db:host' }]]);
    assert.deepEqual(
      await fetchReferences(await world.createScopedClient([{ role: 'viewer', collections: ['eu'] }])),
      [],
    );
    const { used_by } = await send('GET', `/pillars/${db.pid}/impact`, undefined);
    assert.deepEqual(
      (used_by as { name: string }[]).map(({ name }) => name),
      ['app'],
    );

    const records = [
      { kind: 'pillar', tgt_type: 'root', name: 'db', value: { host: 'two' } },
      {
        kind: 'pillar',
        tgt_type: 'collection',
        collection_id: 'us',
        name: 'key',
        value: 'hunter2',
        is_secret: true,
      },
    ];
    const response = await fetch(`${world.api.url}/import?dry_run=true&effects=true`, {
      method: 'POST',
      headers: { authorization: `Bearer ${world.adminToken}`, 'content-type': 'application/x-ndjson' },
      body: records.map((record) => `${JSON.stringify(record)}\n`).join(''),
    });
    const { effects } = (await response.json()) as { effects: { changes: { path: string }[] } };
    const affected = { count: 1, minions: ['m2/web-1'], new_minion: false };
    assert.deepEqual(effects.changes.slice(1), [
      { path: 'app:host', before: 'one', after: 'two', ...affected },
      { path: 'key', after: '*******', secret: 'gained', ...affected },
    ]);

    const findReferenceProblem = async () => {
      const { problems } = await send('GET', '/health', undefined);
      return (problems as { title: string; detail: string }[]).find(({ title }) => /References/u.test(title));
    };
    const headers = { 'if-match': String(db.etag) };
    const refused = await world.admin.send('DELETE', `/pillars/${db.pid}`, undefined, headers);
    assertProblem(refused, 409, 'conflict');
    assert.match(String(toPlainBody(refused).detail), /app:host for m2\/web-1: .*--force/u);
    assert.equal(toPlainBody(refused).reason, 'breaks_references');
    assert.equal(await findReferenceProblem(), undefined);
    await world.admin.call('DELETE', `/pillars/${db.pid}?force=true`, undefined, headers);
    assert.ok(
      (await readAuditRecords(world.bus)).some(({ annotations }) => annotations?.['colonnade/forced']),
    );
    assert.match((await findReferenceProblem())?.detail ?? '', /app:host for m2\/web-1/u);
    await put('m2', 'web-3', ['us']);
    assert.equal((await findReferenceProblem())?.title, 'References are broken for 2 minions');
  });
});
