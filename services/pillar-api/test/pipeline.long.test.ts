// The same rule must hold whichever entry point a change comes through.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { BULK_MEDIA_TYPES, type ColonnadeError, EVENTS_STREAM } from '@colonnade/contracts';
import { type ApiClient, type ApiClientResponse, createApiClient } from '@colonnade/embedded';
import { openSqliteStore } from '@colonnade/estate-store';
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
import { toRecordChange } from '../src/bulk/planned-record.ts';
import { toAuditChange } from '../src/estate/audit-changes.ts';
import type { ChangeEntryPoint } from '../src/estate/pipeline-types.ts';
import { isCheckEnforced } from '../src/pipeline/entry-points.ts';
import { serveFakeHooks } from './deletion-hooks.ts';

type Row = Record<string, unknown>;

let world: ApiWorld;
let editor: ApiClient;
let hookRuns: string[];
before(async () => {
  world = await startApiWorld({
    env: { DELETION_HOOKS: 'required', DENIALS_PER_MINUTE: '10000', REQUEST_BUDGET_MS: '30000' },
  });
  hookRuns = await serveFakeHooks(world);
  editor = await world.createClient(['editor']);
  for (const id of ['east', 'west']) expectOk(await send('POST', '/masters', { id }));
  expectOk(await send('POST', '/authorities', { name: 'ca', hosts: ['east/*.example'] }));
  await world.createToken(['admin'], 'lead');
});
after(() => world[Symbol.asyncDispose]());

const REASON = { 'colonnade-reason': 'Testing' };
const IF_ABSENT = { 'if-none-match': '*' };

function send(
  method: string,
  url: string,
  body?: object,
  client = world.admin,
  headers?: Record<string, string>,
) {
  const isCreation = method === 'POST' && url.split('/').length === 2;
  return sendPlain(client, method, url, body, {
    ...REASON,
    ...(headers ?? (isCreation ? {} : { 'if-match': '*' })),
  });
}

function expectOk(response: ApiClientResponse): Row {
  assert.ok(response.status < 300, JSON.stringify(toPlainBody(response)));
  return toPlainBody(response);
}

function assertDenied(response: ApiClientResponse, pattern: RegExp): void {
  assertProblem(response, 403, 'forbidden');
  assert.match(String(toPlainBody(response).detail), pattern);
}

async function sendLines(url: string, records: readonly object[], client = world.admin): Promise<Row> {
  const body = new Blob(records.map((record) => `${JSON.stringify(record)}\n`)).stream();
  const headers = { 'content-type': BULK_MEDIA_TYPES.json };
  return await client.stream('POST', url, { body, headers }).then(
    (response) => response.json() as Promise<Row>,
    ({ code, message }: ColonnadeError) => ({ code, detail: message }),
  );
}

const inCollection = (id: string) => ({ tgt_type: 'collection', collection_id: id });
const toMinionUrl = (id: string) => `/masters/east/minions/${id}`;
const addCollection = async (id: string) => expectOk(await send('POST', '/collections', { id, name: id }));
const addMinion = async (id: string, collections: string[] = []) =>
  expectOk(await send('PUT', toMinionUrl(id), { collections }, world.admin, IF_ABSENT));
const addPillar = async (collection: string, name: string, content: object, client = world.admin) =>
  expectOk(await send('POST', '/pillars', { ...inCollection(collection), name, ...content }, client));
const edit = (pillar: Row, outline: unknown, client = editor) =>
  send('PUT', `/pillars/${pillar.pid}/outline`, { outline }, client);
const undo = (pillar: Row, client = editor, headers?: Record<string, string>) =>
  send('POST', `/pillars/${pillar.pid}/restore`, { tick: pillar.clock }, client, headers);
const previewRestore = (body: object, query = '', client = world.admin) =>
  send('POST', `/scopes/restore${query}`, { ...body, dry_run: true }, client, {});
const fetchRuleCollections = async (url: string) => expectOk(await send('GET', url)).rule_collections;
const buildIdRule = (id: string) => ({ field: 'minion_id', op: 'eq', value: id });
const protect = async (collection: string) =>
  expectOk(
    await send(
      'PUT',
      `/protections/${collection}`,
      { collection, approvers: ['lead'] },
      world.admin,
      IF_ABSENT,
    ),
  );

/** Waits for `count` events of one type for a minion, and returns their data. */
function waitForEvents(id: string, type: string, count: number): Promise<Row[]> {
  return waitFor(`${type} of ${id}`, async () => {
    const events = (await readStream(world.bus, EVENTS_STREAM)).map(({ data }) => JSON.parse(String(data)));
    const matches = events.filter((event) => event.type.includes(type) && event.data.id === id);
    return matches.length >= count ? matches.map(({ data }) => data) : undefined;
  });
}

/** Waits for `count` events from one commit, and returns their types in order. */
function waitForEventTypes(clock: unknown, count: number): Promise<string[]> {
  return waitFor(`the events of the clock ${clock}`, async () => {
    const events = (await readStream(world.bus, EVENTS_STREAM)).map(({ data }) => JSON.parse(String(data)));
    const matches = events.filter((event) => event.clock === String(clock));
    return matches.length >= count
      ? matches.map(({ type }) => type.split('.').slice(1, -1).join('.'))
      : undefined;
  });
}

/** Creates a repository that owns one collection, and returns a function that plans or applies its files. */
async function addRepository(id: string) {
  const { clock: seen } = expectOk(
    await send('POST', '/repositories', { id, owns: [{ kind: 'collection', id }] }),
  );
  return (step: 'plan' | 'apply', records: readonly object[], client = world.admin) => {
    const head = { kind: 'head', records: records.length, repository: id, seen, commit: '1'.repeat(40) };
    return sendLines(`/estate-files/${step}`, [{ ...head, max_deletions: 10 }, ...records], client);
  };
}

describe('an editor cannot relocate a secret', () => {
  before(async () => {
    await addCollection('banners');
    await addPillar('banners', 'shared/main', { value: 'hunter2', is_secret: true });
  });

  test('by putting it into another item of its list, but may reorder and edit the items', async () => {
    const motd = { path: '/etc/motd', contents: 'Welcome' };
    const outline = [{ path: '/etc/db.pw', contents: { '!secret': 'hunter2' } }, motd];
    const files = await addPillar('banners', 'files', { outline });
    const [db = {}] = files.outline as Row[];
    const leaked = [db, { ...motd, contents: db.contents }];
    assertDenied(await edit(files, leaked), /to move a secret field/u);
    const record = { kind: 'pillar', ...inCollection('banners'), name: 'files', outline: leaked };
    assert.equal((await sendLines('/import', [record], editor)).code, 'forbidden');
    expectOk(await edit(files, [motd, db]));
    expectOk(await edit(files, [motd, { ...db, mode: '0600' }]));
  });

  test('by giving its item the plain fields of another item', async () => {
    const motd = { path: '/etc/motd', mode: '0644', contents: 'Welcome' };
    const other = { path: '/etc/issue', contents: 'Hello' };
    const outline = [{ path: '/etc/db.pw', mode: '0600', contents: { '!secret': 'hunter2' } }, motd, other];
    const files = await addPillar('banners', 'more_files', { outline });
    const [db = {}] = files.outline as Row[];
    const leak = { ...motd, contents: db.contents };
    for (const leaked of [
      [leak, other],
      [leak, { ...db, contents: 'Welcome' }, other],
      [leak, motd, other],
      [{ ...leak, user: 'root' }, other],
      [{ path: motd.path, contents: db.contents }, other],
    ])
      assertDenied(await edit(files, leaked), /to move a secret field/u);
    expectOk(await edit(files, [{ ...db, mode: motd.mode }, motd, other, { path: '/etc/new' }]));
    expectOk(await edit(files, [other, motd, { ...db, path: '/etc/db.secret' }]));
  });

  test('by restoring a reference that was removed or deleted', async () => {
    const banner = await addPillar('banners', 'banner', {
      outline: { text: { '!secret-ref': 'shared/main' } },
    });
    expectOk(await edit(banner, { text: 'Welcome' }, world.admin));
    assertDenied(await undo(banner), /shared\/main/u);
    expectOk(await undo(banner, world.admin));
    expectOk(await send('DELETE', `/pillars/${banner.pid}`));
    assertDenied(await undo(banner, editor, IF_ABSENT), /shared\/main/u);
  });

  test('by restoring a field to an earlier place, but may return it to its last one', async () => {
    const first = await addPillar('banners', 'login', { outline: { text: { '!secret': 'hunter2' } } });
    const second = expectOk(await edit(first, { password: (first.outline as Row).text }, world.admin));
    assertDenied(await undo(first), /to move a secret field to text/u);
    expectOk(await edit(first, { port: 22 }));
    assertDenied(await undo(first), /to move a secret field to text/u);
    expectOk(await undo(second));
  });

  test('by renaming a pillar without its recipe, and then restoring the recipe', async () => {
    const outline = { text: { '!generate': { type: 'password', per: 'minion' } } };
    const first = await addPillar('banners', 'host_key', { outline });
    expectOk(await edit(first, { port: 22 }));
    expectOk(await undo(first));
    expectOk(await edit(first, { port: 22 }));
    expectOk(await send('POST', `/pillars/${first.pid}/rename`, { name: 'greeting' }, editor));
    assertDenied(await undo(first), /to move a secret field to text/u);
    expectOk(await undo(first, world.admin));
  });

  test('through a chain of references, but may refer to a field next to that chain', async () => {
    const outline = { pw: { '!secret-ref': 'shared/main' }, own: { '!secret': 'mine' } };
    await addPillar('banners', 'app_sql', { outline });
    const narrow = await world.createScopedClient(
      ['editor', 'secret-reader'].map((role) => ({ role, name_prefixes: ['app_'] })),
    );
    const motd = await addPillar(
      'banners',
      'app_motd',
      { outline: { '!secret-ref': 'app_sql:own' } },
      narrow,
    );
    assertDenied(await edit(motd, { '!secret-text': `Welcome \${app_sql:pw}` }, narrow), /shared\/main/u);
    assertDenied(await edit(motd, { '!secret-ref': 'app_sql' }, narrow), /shared\/main/u);
  });

  test('with permission to reveal its target in only some scopes', async () => {
    const reader = { role: 'secret-reader', name_prefixes: ['shared/'] };
    const pillar = await addPillar('banners', 'app_link', { value: 'none' });
    const writer = { role: 'editor', collections: ['banners'] };
    const link = { '!secret-ref': 'shared/main' };
    for (const scope of [{ collections: ['banners'] }, { tgt_types: ['collection'] }])
      assertDenied(
        await edit(pillar, link, await world.createScopedClient([writer, { ...reader, ...scope }])),
        /every scope/u,
      );
    expectOk(await edit(pillar, link, await world.createScopedClient([writer, reader])));
    assertDenied(
      await send('POST', `/pillars/${pillar.pid}/rename`, { name: 'motd' }, editor),
      /every scope/u,
    );
  });

  test('by restoring a pillar from before it was hidden', async () => {
    const pillar = await addPillar('banners', 'shown', { value: 1 });
    expectOk(await send('PUT', `/pillars/${pillar.pid}/outline`, { outline: 2, hidden: true }));
    assertDenied(await undo(pillar), /to unhide/u);
  });

  test('by restoring a scope from before the secret was renamed', async () => {
    const {
      pid,
      pillarenv,
      clock: at,
    } = await addPillar('banners', 'issue_text', { value: 'x', is_secret: true });
    expectOk(await send('POST', `/pillars/${pid}/rename`, { name: 'db_root' }));
    assert.match(String(expectOk(await previewRestore({ pillarenv, at }, '', editor)).refusal), /reveal/u);
    const { etag } = expectOk(await previewRestore({ pillarenv, at }));
    assertDenied(
      await send('POST', '/scopes/restore', { pillarenv, at }, editor, { 'if-match': `${etag}` }),
      /reveal/u,
    );
  });
});

describe('an editor edits a list with secrets', () => {
  const buildUser = (name: string) => ({ name, shell: 'sh', pw: { '!secret': `secret of ${name}` } });

  for (const mode of ['write', 'proposal', 'apply'])
    test(`in one ${mode}, but cannot give a secret to another user`, async () => {
      const id = `staff-${mode}`;
      await addCollection(id);
      const pillar = await addPillar(id, 'users', { outline: ['user1', 'user2', 'user3'].map(buildUser) });
      const [first = {}, second = {}, third = {}] = pillar.outline as Row[];
      const save = async (outline: Row[]): Promise<Row> => {
        if (mode === 'write') return toPlainBody(await edit(pillar, outline));
        if (mode === 'proposal') {
          const proposal = toPlainBody(
            await send('PUT', `/pillars/${pillar.pid}/outline?propose=true`, { outline }, editor),
          );
          return proposal.code
            ? proposal
            : toPlainBody(await send('POST', `/proposals/${proposal.id}/apply`, undefined, editor, {}));
        }
        await send('DELETE', `/repositories/${id}`);
        const scope = { kind: 'collection', id };
        const file = { kind: 'pillar', scope, name: 'users', form: outline, hidden: false };
        return await (await addRepository(id))('apply', [{ ...scope, name: id }, file], editor);
      };
      const bash = { shell: 'bash' };
      for (const stolen of [
        [{ ...first, ...bash, pw: second.pw }],
        [{ ...second, name: 'user4' }],
        [
          { ...second, ...bash, pw: third.pw },
          { ...third, ...bash, pw: second.pw },
        ],
        [
          { ...second, ...bash },
          { ...third, pw: second.pw },
        ],
      ])
        assert.match(String((await save(stolen)).detail), /to move a secret field.*separate write/u);
      for (const outline of [
        [{ name: 'user0' }, { ...first, ...bash }, second, third],
        [{ ...second, ...bash }, third],
        [
          { ...third, shell: 'zsh' },
          { ...second, shell: 'fish' },
        ],
      ]) {
        assert.equal((await save(outline)).detail, undefined);
        assert.deepEqual(expectOk(await send('GET', `/pillars/${pillar.pid}`)).outline, outline);
      }
    });
});

describe('the dry run of a scope restore', () => {
  test('warns if any batch would be refused, unless it is forced', async () => {
    await addCollection('past');
    const link = await addPillar('past', 'link', { outline: { '!ref': 'nowhere' } });
    expectOk(await edit(link, 1));
    await addPillar('past', 'later', { value: 1 });
    await addMinion('past-1', ['past']);
    // With a limit of 1, the first batch only deletes `later`.
    for (const limit of [200, 1]) {
      const body = { pillarenv: link.pillarenv, at: link.clock, limit };
      const preview = expectOk(await previewRestore(body));
      assert.match(String(preview.refusal), /would break references: link/u);
      assert.equal((preview.delete as Row[]).length, 1);
      assert.equal(expectOk(await previewRestore(body, '?force=true')).refusal, undefined);
      const refused = await send('POST', '/scopes/restore', body, world.admin, {
        'if-match': `${preview.etag}`,
      });
      assert.equal(toPlainBody(refused).reason, 'breaks_references');
      assert.equal(expectOk(await previewRestore(body)).etag, preview.etag);
    }
  });

  test('warns if a reference would break between two batches', async () => {
    await addCollection('steps');
    await addMinion('steps-1', ['steps']);
    const link = await addPillar('steps', 'link', { value: 1 });
    await addPillar('steps', 'target', { value: 2 });
    expectOk(await edit(link, { '!ref': 'target' }));
    const body = { pillarenv: link.pillarenv, at: link.clock };
    assert.equal(expectOk(await previewRestore(body)).refusal, undefined);
    assert.match(
      String(expectOk(await previewRestore({ ...body, limit: 1 })).refusal),
      /would break references/u,
    );
  });

  test('accepts collection:ID, as the restore and a search do, and rejects an unknown scope', async () => {
    await addCollection('short');
    const pillarenv = 'collection:short';
    expectOk(await previewRestore({ pillarenv, at: 0 }));
    const pillar = await addPillar('short', 'size', { value: 1 });
    expectOk(await edit(pillar, 2));
    const body = { pillarenv, at: pillar.clock };
    const { etag } = expectOk(await previewRestore(body));
    expectOk(await send('POST', '/scopes/restore', body, editor, { 'if-match': `${etag}` }));
    assert.equal(expectOk(await send('GET', `/pillars/${pillar.pid}`)).value, 1);
    const { items } = expectOk(await send('POST', '/pillars/search', { scopes: [pillarenv] }, editor, {}));
    assert.equal((items as Row[]).length, 1);
    for (const unknown of [
      'collection:nosuch',
      `${pillarenv};user:nobody`,
      'minion_id:no;master:east',
      'bsae',
    ])
      assertProblem(await previewRestore({ ...body, pillarenv: unknown }), 404, 'not_found');
  });
});

describe('narrow roles', () => {
  const buildRecipes = (count: number) =>
    Object.fromEntries(
      Array.from({ length: count }, (_, i) => [
        `k${i}`,
        { '!generate': { type: 'password', per: 'minion' } },
      ]),
    );
  const listGenerated = async (id: string) =>
    expectOk(
      await send('POST', '/pillars/list', { master: 'east', minion_id: id, limit: 500 }, world.admin, {}),
    ).items as Row[];
  let narrow: ApiClient;
  before(async () => {
    await addCollection('db');
    await addMinion('db-1', ['db']);
    narrow = await world.createScopedClient([
      { role: 'editor', collections: ['db'], name_prefixes: ['app_'] },
    ]);
  });

  test('forcing a merge to fail needs permission to write every name in the scope', async () => {
    const body = { ...inCollection('db'), name: 'app_x', outline: { '!ref': 'backup:nokey' } };
    assertDenied(await send('POST', '/pillars?force=true', body, narrow), /all names of this scope/u);
    expectOk(await send('POST', '/pillars?force=true', { ...body, name: 'app_y', outline: 1 }, narrow));
    const wide = await world.createScopedClient([{ role: 'editor', collections: ['db'] }]);
    const { pid } = expectOk(await send('POST', '/pillars?force=true', body, wide));
    expectOk(await send('DELETE', `/pillars/${pid}`));
  });

  test('a narrow role cannot force a merge to fail through a proposal', async () => {
    const target = await addPillar('db', 'app_port', { value: 80 }, narrow);
    const body = { ...inCollection('db'), name: 'app_link', outline: { '!ref': 'app_port' } };
    const { id } = expectOk(await send('POST', '/pillars?force=true&propose=true', body, narrow, {}));
    expectOk(await send('DELETE', `/pillars/${target.pid}`, undefined, narrow));
    const applied = await send('POST', `/proposals/${id}/apply`, undefined, narrow, {});
    assert.equal(toPlainBody(applied).reason, 'breaks_references');
  });

  test('moving a minion to another master needs permission on its collections', async () => {
    await addMinion('db-2', ['db']);
    const minionEditor = await world.createScopedClient([{ role: 'editor', tgt_types: ['minion'] }]);
    assertDenied(
      await send('POST', `${toMinionUrl('db-2')}/move`, { master: 'west' }, minionEditor),
      /minion:write.*the collection db/u,
    );
    expectOk(await send('DELETE', toMinionUrl('db-2')));
  });

  test('a minion gets at most 1,000 recipes, even by force', async () => {
    await addCollection('many');
    await addMinion('many-1', ['many']);
    const create = (name: string, count: number) =>
      send('POST', '/pillars?force=true', { ...inCollection('many'), name, outline: buildRecipes(count) });
    assertProblem(await create('a', 1001), 422, 'unprocessable');
    expectOk(await create('b', 2));
    assert.match(String(toPlainBody(await create('c', 999)).detail), /east\/many-1 would have 1001 recipes/u);
  });

  test('memberships and rules cannot give a minion more than 1,000 recipes either, and an import warns', async () => {
    await addCollection('more');
    // An export from an earlier release may contain a pillar that is over the limit. No minion gets this one yet.
    const record = { kind: 'pillar', ...inCollection('more'), name: 'keys', outline: buildRecipes(1001) };
    assert.equal((await sendLines('/import', [record])).detail, undefined);
    const joined = { collections: ['many', 'more'] };
    const responses = [
      toPlainBody(await send('PUT', toMinionUrl('many-1'), joined)),
      toPlainBody(await send('PUT', '/collections/more/rule', buildIdRule('many-1'))),
      toPlainBody(await send('PATCH', '/collections/many', { parent_id: 'more' })),
    ];
    for (const { detail } of responses) assert.match(String(detail), /east\/many-1 would have 1003 recipes/u);

    const minion = { kind: 'minion', master: 'east', id: 'many-1', ...joined };
    const reports = [
      await sendLines('/import?dry_run=true', [{ ...record, ...inCollection('many') }]),
      await sendLines('/import', [minion]),
    ];
    for (const { warnings } of reports)
      assert.match(JSON.stringify(warnings), /many-1 would have 1003 recipes/u);
    assert.deepEqual(expectOk(await send('GET', toMinionUrl('many-1'))).collections, joined.collections);
    expectOk(await send('PUT', toMinionUrl('many-1'), { collections: ['many'] }));
  });

  test('a minion gets the values of two pillars with 60 recipes each', async () => {
    await addCollection('sixty');
    await addMinion('sixty-1', ['sixty']);
    for (const name of ['a', 'b']) await addPillar('sixty', name, { outline: buildRecipes(60) });
    await waitFor('the values', async () => (await listGenerated('sixty-1')).length === 120, {
      limitMs: 120_000,
    });
  });

  test('setting a rule needs permission to write all minions, and a restore needs permission on its names', async () => {
    const dbEditor = await world.createScopedClient([{ role: 'editor', collections: ['db'] }]);
    assertDenied(await send('PUT', '/collections/db/rule', buildIdRule('many-1'), dbEditor), /minion:write/u);
    const control = await addPillar('db', 'master_tops', { value: {} });
    expectOk(await send('DELETE', `/pillars/${control.pid}`));
    assertDenied(await undo(control, editor, IF_ABSENT), /pillar:salt-control/u);
  });

  test('a rename never deletes leftover values that the caller may not reveal', async () => {
    await addCollection('left');
    await addMinion('left-1', ['left']);
    await addMinion('bare-1', []);
    const { pid } = await addPillar('left', 'app_keys', { outline: buildRecipes(1) });
    const leftover = await waitFor('the value', async () => (await listGenerated('left-1'))[0], {
      limitMs: 120_000,
    });
    expectOk(await send('DELETE', `/pillars/${pid}`));
    const url = `${toMinionUrl('left-1')}/move`;
    assertDenied(await send('POST', url, { id: 'left-2' }, editor), /1 leftover generated value/u);
    expectOk(await send('POST', `${toMinionUrl('bare-1')}/move`, { id: 'bare-2' }, editor));
    expectOk(await send('POST', url, { id: 'left-2' }));
    assert.equal((await listGenerated('left-2'))[0]?.pid, leftover.pid);
  });

  test('values whose recipe is gone stay, an admin can delete them, and a rename never does', async () => {
    for (const count of [70, 140, 210]) {
      const { pid } = await addPillar('db', 'app_keys', { outline: buildRecipes(70) }, narrow);
      await waitFor('the values', async () => (await listGenerated('db-1')).length === count, {
        limitMs: 120_000,
      });
      expectOk(await send('DELETE', `/pillars/${pid}`, undefined, narrow));
    }
    const [first, second, ...orphans] = await listGenerated('db-1');
    expectOk(await send('DELETE', `/pillars/${first?.pid}`));
    expectOk(await send('POST', `/pillars/${second?.pid}/purge`));
    assertProblem(await send('DELETE', `/pillars/${orphans[0]?.pid}`, undefined, editor), 403, 'forbidden');
    await addPillar('db', 'app_keys', { outline: buildRecipes(1) });
    const live = await waitFor(
      'the new value',
      async () =>
        (await listGenerated('db-1')).find(({ pid }) => !orphans.some((orphan) => orphan.pid === pid)),
      { limitMs: 120_000 },
    );
    assertProblem(await send('DELETE', `/pillars/${live.pid}`), 409, 'conflict');
    const rename = () => send('POST', `${toMinionUrl('db-1')}/move`, { id: 'db-9' });
    const refused = await rename();
    assertProblem(refused, 409, 'conflict');
    assert.match(String(toPlainBody(refused).detail), /209 pillars .* 208 leftover generated values/u);
    for (const { pid } of orphans.splice(0, 9)) expectOk(await send('DELETE', `/pillars/${pid}`));
    const { clock } = expectOk(await rename());
    const moved = [live, ...orphans];
    const types = ['minion.deleted', 'minion.registered', ...moved.map(() => 'pillar.moved')];
    assert.deepEqual(await waitForEventTypes(clock, types.length), types);
    assert.deepEqual(
      new Set((await listGenerated('db-9')).map(({ pid }) => pid)),
      new Set(moved.map(({ pid }) => pid)),
    );
  });
});

describe('rule-based memberships', () => {
  test('a rule commits together with its members, even if they exceed one batch', async () => {
    await addCollection('fleet');
    const ids = Array.from({ length: 201 }, (_, i) => `fleet-${i}`);
    const minions = ids.map((id) => ({ kind: 'minion', master: 'west', id }));
    assert.equal((await sendLines('/import', minions)).detail, undefined);
    for (const pattern of ['fleet-1?', 'fleet-*']) {
      const { clock } = expectOk(
        await send('PUT', '/collections/fleet/rule', { field: 'minion_id', op: 'glob', pattern }),
      );
      const members = expectOk(await send('GET', '/minions?collection=fleet&limit=500')).items as Row[];
      assert.equal(members.length, pattern === 'fleet-*' ? 201 : 10);
      assert.equal(Math.max(...members.map((member) => Number(member.clock))), clock);
    }
    expectOk(await send('DELETE', '/collections/fleet/rule'));
    assert.deepEqual(expectOk(await send('GET', '/minions?collection=fleet')).items, []);
  });

  test('a running process finishes a rule that another process stored before it died', async () => {
    await addCollection('late');
    await addMinion('late-1');
    await using store = await openSqliteStore({ path: world.storePath });
    const rule = JSON.stringify(buildIdRule('late-1'));
    const mutations = [{ kind: 'collection.rule', id: 'late', expect: undefined, rule }] as const;
    await store.write({ mutations, events: [], by: 'ann', atMs: Date.now() });
    assert.deepEqual(
      await waitFor('the member', () => fetchRuleCollections(toMinionUrl('late-1')), { limitMs: 30_000 }),
      ['late'],
    );
  });

  test("are listed in a changed minion's event, after both a write and an import", async () => {
    for (const id of ['ruled', 'named']) await addCollection(id);
    expectOk(await send('PUT', '/collections/ruled/rule', buildIdRule('both-1')));
    await addMinion('both-1');
    expectOk(await send('PUT', toMinionUrl('both-1'), { collections: ['named'] }));
    await sendLines('/import', [{ kind: 'minion', master: 'east', id: 'both-1', collections: [] }]);
    const announcedCollections = (await waitForEvents('both-1', 'minion.updated', 2)).map(
      ({ collections }) => collections,
    );
    assert.deepEqual(announcedCollections, [['ruled', 'named'], ['ruled']]);
  });

  test('are kept in the same write when a minion moves, if they depend on its facts', async () => {
    await addCollection('edge');
    expectOk(await send('PUT', '/collections/edge/rule', { field: 'roles', op: 'eq', value: 'edge' }));
    await addMinion('edge-1');
    expectOk(await send('POST', '/inventories', { master: 'east', minion_id: 'edge-1', roles: ['edge'] }));
    expectOk(await send('POST', `${toMinionUrl('edge-1')}/move`, { master: 'west' }));
    assert.deepEqual((await waitForEvents('edge-1', 'minion.moved', 1))[0]?.collections, ['edge']);
    assert.equal(
      (expectOk(await send('GET', '/masters/west/minions/edge-1/history')).items as Row[]).length,
      1,
    );
  });
});

describe('records are validated at every entry point', () => {
  test('a pillar that is renamed to a directive must fit its technique', async () => {
    const create = async (name: string, value: object) =>
      expectOk(await send('POST', '/pillars', { tgt_type: 'root', name, value }));
    const parameters = { type: 'object', properties: { port: { type: 'integer' } } };
    await create('technique/sshd/1', {
      instances: 'one',
      path: 'sshd/1',
      files: { 'init.sls': '0'.repeat(64) },
      parameters,
    });
    const { pid } = await create('tmp', { technique: 'sshd/1', parameters: { port: 'ssh' } });
    assertProblem(
      await send('POST', `/pillars/${pid}/rename`, { name: 'directive/x' }),
      422,
      'unprocessable',
    );
  });

  test('a proposed directive must still fit its technique when it is applied', async () => {
    const buildTechnique = (type: string) => ({
      instances: 'one',
      path: 'ntp/1',
      files: { 'init.sls': '0'.repeat(64) },
      parameters: { type: 'object', properties: { port: { type } } },
    });
    const root = { tgt_type: 'root' };
    const { pid } = expectOk(
      await send('POST', '/pillars', { ...root, name: 'technique/ntp/1', value: buildTechnique('integer') }),
    );
    const directive = {
      ...root,
      name: 'directive/ntp',
      value: { technique: 'ntp/1', parameters: { port: 123 } },
    };
    const { id } = expectOk(await send('POST', '/pillars?propose=true', directive, world.admin, {}));
    expectOk(await send('PUT', `/pillars/${pid}`, { value: buildTechnique('string') }));
    const applied = await send('POST', `/proposals/${id}/apply`, undefined, world.admin, {});
    assertProblem(applied, 422, 'unprocessable');
    assert.match(String(toPlainBody(applied).detail), /directive\/ntp is invalid.*must be string/u);
  });

  test("invalid merge options cannot replace a template's default", async () => {
    expectOk(await send('POST', '/tasks/templates', { id: 'deploy', name: 'Deploy', schema: {} }));
    const save = (value: object) =>
      send(
        'PUT',
        '/tasks/template/deploy/defaults',
        { pillars: [{ name: 'colonnade_merge', value }] },
        world.admin,
        {},
      );
    expectOk(await save({}));
    assertProblem(await save({ nginx: 'sideways' }), 422, 'value_invalid');
  });
});

describe('the table of entry points matches what the API rejects', () => {
  /** For each check, a pillar that is invalid for any minion that gets it, and the expected error. */
  const INVALID_PILLARS: Record<string, { outline: unknown; refusal: RegExp }> = {
    references: { outline: { '!ref': 'nowhere' }, refusal: /would break references/u },
    schemas: { outline: 'text', refusal: /must be integer/u },
    certificates: {
      outline: { '!generate': { type: 'certificate', per: 'minion', ca: 'ca' } },
      refusal: /would get no pillar/u,
    },
  };
  type Scenario = { id: string; outline: unknown };
  const join = async ({ id }: Scenario) =>
    toPlainBody(await send('PUT', toMinionUrl(id), { collections: [id] }));
  const write = async ({ id, outline }: Scenario) =>
    toPlainBody(await send('POST', '/pillars', { ...inCollection(id), name: id, outline }));
  const setRule = async ({ id }: Scenario, rule: object) =>
    toPlainBody(await send('PUT', `/collections/${id}/rule`, rule));
  const chainSteps =
    (...steps: ((scenario: Scenario) => Promise<Row>)[]) =>
    async (scenario: Scenario) => {
      let response: Row = {};
      for (const step of steps) {
        assert.equal(response.detail, undefined);
        response = await step(scenario);
      }
      return response;
    };
  /** Each scenario ends with a change through its entry point that gives the invalid pillar to a minion. */
  const STEPS_BY_ENTRY_POINT: Partial<Record<ChangeEntryPoint, (scenario: Scenario) => Promise<Row>>> = {
    pillar: chainSteps(join, write),
    git: chainSteps(join, async ({ id, outline: form }) =>
      (await addRepository(id))('apply', [
        { kind: 'collection', id, name: id },
        { kind: 'pillar', scope: { kind: 'collection', id }, name: id, form, hidden: false },
      ]),
    ),
    // The minion joins only through the rule in the same file.
    import: ({ id, outline }) =>
      sendLines('/import', [
        { kind: 'collection', id, name: id, rule: buildIdRule(id) },
        { kind: 'pillar', ...inCollection(id), name: id, outline },
      ]),
    membership: chainSteps(write, join),
    rule: chainSteps(write, (scenario) => setRule(scenario, buildIdRule(scenario.id))),
    inventory: chainSteps(
      write,
      (scenario) => setRule(scenario, { field: 'roles', op: 'eq', value: scenario.id }),
      async ({ id }) =>
        toPlainBody(await send('POST', '/inventories', { master: 'east', minion_id: id, roles: [id] })),
    ),
    minion: chainSteps(
      write,
      (scenario) => setRule(scenario, buildIdRule(`${scenario.id}-2`)),
      async ({ id }) => toPlainBody(await send('POST', `${toMinionUrl(id)}/move`, { id: `${id}-2` })),
    ),
  };

  for (const [entryPoint, runSteps] of Object.entries(STEPS_BY_ENTRY_POINT)) {
    for (const [check, { outline, refusal }] of Object.entries(INVALID_PILLARS)) {
      test(`${entryPoint}: ${check}`, async () => {
        const id = `${entryPoint}-${check}`;
        await addCollection(id);
        await addMinion(id);
        const url = `/schemas/${encodeURIComponent(`root:${id}`)}`;
        if (check === 'schemas')
          expectOk(await send('PUT', url, { schema: { type: 'integer' } }, world.admin, IF_ABSENT));
        const { detail = 'accepted' } = await runSteps({ id, outline });
        assert.match(
          String(detail),
          isCheckEnforced(entryPoint as ChangeEntryPoint, check) ? refusal : /^accepted$/u,
        );
      });
    }
  }
});

test('after a rename by hand, a plan advises a pull and not the opposite move', async () => {
  await addCollection('vendors');
  const scope = { kind: 'collection', id: 'vendors' };
  const forms = { key: { '!secret': null }, login: { '!generate': { type: 'password' } } };
  const key = await addPillar('vendors', 'key', { value: 'hunter2', is_secret: true });
  const login = await addPillar('vendors', 'login', { outline: forms.login });
  const run = await addRepository('vendors');
  for (const { pid, name } of [key, login])
    expectOk(await send('POST', `/pillars/${pid}/rename`, { name: `new_${name}` }));
  const files = Object.entries(forms).map(([name, form]) => ({
    kind: 'pillar',
    scope,
    name,
    form,
    hidden: false,
  }));
  const plan = await run('plan', [{ ...scope, name: 'vendors' }, ...files]);
  const problems = plan.problems as Row[];
  assert.deepEqual(new Set(problems?.map(({ code }) => code)), new Set(['drift']), JSON.stringify(plan));
  const details = problems.map(({ detail }) => detail).join('\n');
  assert.match(details, /^key in collection vendors was renamed to new_key by .*"colonnade pull" first/u);
  assert.match(details, /^new_key in collection vendors was renamed from key by /mu);
  assert.doesNotMatch(details, /"moved"/u);
});

test("a revert restores a minion's secrets, but not after the minion was deleted", async () => {
  expectOk(await send('POST', '/masters', { id: 'edge' }));
  const url = '/masters/edge/minions/edge-1';
  const scope = { kind: 'minion', master: 'edge', id: 'edge-1' };
  const owns = [{ kind: 'master', id: 'edge' }];
  expectOk(await send('PUT', url, { collections: [] }, world.admin, IF_ABSENT));
  const target = { tgt_type: 'minion', master: 'edge', minion_id: 'edge-1' };
  expectOk(await send('POST', '/pillars', { ...target, name: 'api_key', value: 'hunter2', is_secret: true }));
  const { clock: seen } = expectOk(await send('POST', '/repositories', { id: 'edge', owns }));
  const forms = { root_pw: { '!generate': { type: 'password' } }, api_key: { '!secret': null } };
  const run = async (step: string, ...names: (keyof typeof forms)[]) => {
    const after = Object(expectOk(await send('GET', '/repositories/edge')).applied).commit;
    const files = names.map((name) => ({ kind: 'pillar', scope, name, form: forms[name], hidden: false }));
    const drop_generated = names.length === 0 ? ['root_pw'] : [];
    const head = { kind: 'head', records: files.length, repository: 'edge', seen, commit: '1'.repeat(40) };
    return sendLines(`/estate-files/${step}`, [
      { ...head, after, max_deletions: 10, drop_generated },
      ...files,
    ]);
  };
  const apply = async (...names: (keyof typeof forms)[]) =>
    assert.equal((await run('apply', ...names)).detail, undefined);
  const reveal = async () => {
    const { items } = expectOk(
      await send('POST', '/pillars/list', { master: 'edge', minion_id: 'edge-1' }, world.admin, {}),
    );
    const { pid } = (items as Row[]).find(({ name }) => name === 'root_pw') ?? assert.fail();
    return (
      expectOk(await send('POST', `/pillars/${pid}/reveal`, undefined, world.admin, {})).value ??
      assert.fail()
    );
  };
  await apply('root_pw', 'api_key');
  const stolen = await reveal();
  await apply();
  await apply('root_pw', 'api_key');
  assert.deepEqual(await reveal(), stolen);

  await apply();
  expectOk(await send('DELETE', url));
  expectOk(await send('PUT', url, { collections: [] }, world.admin, IF_ABSENT));
  assert.match(JSON.stringify((await run('plan', 'api_key')).problems), /the minion was deleted/u);
  assert.match(String((await run('plan', 'root_pw')).notes), /gets a new value.*the minion was deleted/u);
  await apply('root_pw');
  assert.notDeepEqual(await reveal(), stolen);
});

describe('under a protection', () => {
  test('a proposal outlives the token of its author, unless that token is deleted', async () => {
    await addCollection('jobs');
    const job = expectOk(await send('POST', '/tokens', { sub: 'job', roles: ['editor'] }));
    const client = createApiClient(world.api.url, String(job.token));
    const propose = async (name: string) =>
      expectOk(
        await send('POST', '/pillars?propose=true', { ...inCollection('jobs'), name, value: 1 }, client, {}),
      ).id;
    const first = await propose('first');
    const second = await propose('second');
    await addMinion('jobs-1', ['jobs']);
    const rule = { collection: 'jobs', approvers: ['job-lead'] };
    const lead = await world.createClient(['viewer'], 'job-lead');
    expectOk(await send('PUT', '/protections/jobs', rule, world.admin, IF_ABSENT));
    // A short lifetime could run out before the proposals are made, so shorten it afterward.
    await using store = await openSqliteStore({ path: world.storePath });
    const { tick, ...token } = (await store.getToken(String(job.id))) ?? assert.fail();
    const record = { ...token, expiresAtMs: token.createdAtMs + 1 };
    const mutations = [{ kind: 'token.put', expect: tick, record }] as const;
    await store.write({ by: 'test', atMs: Date.now(), mutations, events: [] });
    assert.equal((await send('GET', '/whoami', undefined, client, {})).status, 401);

    const { digest } = expectOk(await send('GET', `/proposals/${first}/effects`));
    expectOk(await send('POST', `/proposals/${first}/approve`, { digest }, lead, {}));
    assert.equal(
      expectOk(await send('POST', `/proposals/${first}/apply`, undefined, lead, {})).state,
      'applied',
    );
    expectOk(await send('DELETE', `/tokens/${job.id}`, undefined, world.admin, {}));
    const lateResponse = await send('POST', `/proposals/${second}/apply`, undefined, lead, {});
    assertProblem(lateResponse, 409, 'conflict');
    assert.match(String(toPlainBody(lateResponse).detail), /is closed; its author's token was deleted/u);
  });

  test('the approver is told that a commit puts a plain value over a secret', async () => {
    await addCollection('opened');
    await addMinion('opened-1', ['opened']);
    const { pid } = await addPillar('opened', 'db', { value: { key: 'none' } });
    // Files can only put back the value that the secret replaced.
    expectOk(await send('PUT', `/pillars/${pid}/outline`, { outline: { key: { '!secret': 'hunter2' } } }));
    const run = await addRepository('opened');
    await protect('opened');
    const scope = { kind: 'collection', id: 'opened' };
    const file = { kind: 'pillar', scope, name: 'db', form: { key: 'none' }, hidden: false };
    const response = await run('apply', [{ ...scope, name: 'opened' }, file]);
    const id = response.id ?? assert.fail(JSON.stringify(response));
    const { notes } = expectOk(await send('GET', `/proposals/${id}/effects`));
    assert.match(String(notes), /db:key in collection opened replaces a secret .* stays in git's history/u);
    expectOk(await send('POST', `/proposals/${id}/close`, undefined, world.admin, {}));
  });

  test('a proposal names the minions that lose a protection, and a later approver learns who withdrew it', async () => {
    for (const id of ['wide', 'other']) await addCollection(id);
    await addMinion('wide-1', ['wide']);
    await addMinion('wide-2', ['wide', 'other']);
    await protect('wide');
    const fetchNotes = async (method: string, collection?: string | null) => {
      const body = collection === undefined ? undefined : { collection, approvers: ['lead'] };
      const { id } = expectOk(await send(method, '/protections/wide?propose=true', body));
      const { notes } = expectOk(await send('GET', `/proposals/${id}/effects`));
      expectOk(await send('POST', `/proposals/${id}/close`, undefined, world.admin, {}));
      const lateResponse = await send('POST', `/proposals/${id}/apply`, undefined, world.admin, {});
      assert.match(String(toPlainBody(lateResponse).detail), /is closed; it was withdrawn by /u);
      return String((notes as string[])[0]);
    };
    assert.match(await fetchNotes('PUT', null), /will cover all minions instead of collection wide\.$/u);
    assert.match(await fetchNotes('PUT', 'other'), /1 minion will lose this protection: east\/wide-1\.$/u);
    assert.match(await fetchNotes('DELETE'), /stop covering collection wide\. 2 minions will lose/u);
  });

  test('a plan says that a protected collection cannot be deleted', async () => {
    await addCollection('kept');
    const run = await addRepository('kept');
    await protect('kept');
    assert.match(
      JSON.stringify((await run('plan', [])).problems),
      /"deletions".*while the protection kept covers it.*protection set kept --base/u,
    );
    assert.equal((await run('apply', [])).code, 'unprocessable');
  });

  test('deletion hooks run only once the deletion is allowed to proceed', async () => {
    await addCollection('prod');
    await addMinion('prod-1', ['prod']);
    await protect('prod');
    hookRuns.length = 0;
    assertProblem(await send('DELETE', toMinionUrl('prod-1')), 409, 'conflict');
    assertProblem(await send('POST', `${toMinionUrl('prod-1')}/move`, { id: 'prod-2' }), 409, 'conflict');
    assert.equal((await send('DELETE', `${toMinionUrl('prod-1')}?propose=true`)).status, 202);
    assert.equal(hookRuns.length, 0);
    expectOk(await send('DELETE', `${toMinionUrl('prod-1')}?emergency=true`));
    assert.deepEqual(hookRuns, [toMinionUrl('prod-1')]);
  });
});

describe('the audit records of an apply', () => {
  const apply = ({ id }: Row, client = world.admin) =>
    send('POST', `/proposals/${id}/apply`, undefined, client, {});
  /** Waits for the record that a batch left for one object. */
  const waitForAuditRecord = (name: string) =>
    waitFor(`the audit record of ${name}`, async () =>
      (await readAuditRecords(world.bus)).find(
        ({ objectRef, annotations }) => objectRef?.name === name && annotations?.['colonnade/part-of'],
      ),
    );

  test('name a protection that a proposal wrote', async () => {
    await addCollection('audited');
    const body = { collection: 'audited', approvers: ['lead'] };
    const proposal = expectOk(
      await send('PUT', '/protections/guard?propose=true', body, world.admin, IF_ABSENT),
    );
    expectOk(await apply(proposal));
    const { verb, objectRef, annotations } = await waitForAuditRecord('guard');
    assert.deepEqual([verb, objectRef?.resource], ['create', 'protections']);
    assert.equal(annotations?.['colonnade/proposal'], proposal.id);
    assert.match(annotations?.['colonnade/reason'] ?? '', /applied by/u);
  });

  test('tell a restore from a change', async () => {
    await addCollection('restored');
    const pillar = await addPillar('restored', 'comes_back', { value: 1 });
    expectOk(await edit(pillar, 2));
    const body = { tick: pillar.clock };
    expectOk(await apply(expectOk(await send('POST', `/pillars/${pillar.pid}/restore?propose=true`, body))));
    assert.equal((await waitForAuditRecord('comes_back')).annotations?.['colonnade/restored'], 'true');
  });

  test('name both ends of a move in the files', () => {
    const place = { tgtType: 'root', tgtId: '', pillarenv: 'base', name: 'new' } as const;
    const change = { kind: 'pillar.move', pid: 'p', expectTick: 1, place, value: 1 } as const;
    const stored = { ...place, pid: 'p', pillarenv: 'dev', name: 'old', value: 1, isSecret: false };
    assert.deepEqual(toAuditChange(toRecordChange({ change, stored }))?.annotations, {
      'colonnade/from-scope': 'dev',
      'colonnade/from-name': 'old',
      'colonnade/to-scope': 'base',
      'colonnade/to-name': 'new',
    });
  });

  test("keep the caller's own reason if the apply is refused", async () => {
    await addCollection('refused');
    const { pid } = await addPillar('refused', 'stays_sealed', { value: 'x', is_secret: true });
    const proposal = expectOk(await send('POST', `/pillars/${pid}/unseal?propose=true`, {}));
    const approver = await world.createClient(['viewer'], 'checker');
    const body = { collection: 'refused', approvers: ['checker'] };
    expectOk(await send('PUT', '/protections/refused', body, world.admin, IF_ABSENT));
    const { digest } = expectOk(await send('GET', `/proposals/${proposal.id}/effects`));
    expectOk(await send('POST', `/proposals/${proposal.id}/approve`, { digest }, approver, {}));
    const refused = await apply(proposal, approver);
    assertDenied(refused, /decrypts a secret/u);
    const record = await waitFor('the audit record of the refusal', async () =>
      (await readAuditRecords(world.bus)).find(
        ({ auditID, stage }) => auditID === refused.headers.get('audit-id') && stage === 'ResponseComplete',
      ),
    );
    assert.equal(record.annotations?.['colonnade/reason'], 'Testing');
  });
});

test('a CA may name only masters that exist, unless it uses a pattern', async () => {
  const create = (hosts: string[]) => send('POST', '/authorities', { name: 'typo', hosts });
  const refusal = await create(['east/*', 'eats/*']);
  assertProblem(refusal, 422, 'unknown_master');
  assert.match(String(toPlainBody(refusal).detail), /^hosts: the master of entry 2 /u);
  expectOk(await create(['east/*', 'north-*/*', '_services/shop']));
});
