// A service is merged like a minion, but without `base`, and only someone who may reveal a scope can give it one.
import assert from 'node:assert/strict';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { EVENTS_STREAM } from '@colonnade/contracts';
import { runAsOnTerminal } from '@colonnade/test-support/cli/in-process';
import { readStream } from '@colonnade/test-support/pillar-api/harness';
import {
  type ApiUser,
  apply,
  approve,
  assertRefused,
  createToken,
  IF_ABSENT,
  IF_MATCH_ANY,
  type JsonRow,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import {
  SAMPLE_TEAMS,
  startMerger,
  startTeamsWorld,
  type TeamsWorld,
} from '@colonnade/test-support/pillar-api/teams';
import { waitFor } from '@colonnade/test-support/wait-for';
import { inProcess } from './in-process.ts';

const TEAMS = { ...SAMPLE_TEAMS, solo: { collections: ['solo'], services: ['solo'] } };
const SHOP = '_services/shop';
const NEEDS_DB = /secret:reveal for the collection db, because the service shop would read/u;

export function defineServiceMemberTests(prepareEnv?: () => Promise<Record<string, string>>): void {
  const resources = new AsyncDisposableStack();
  let teams: TeamsWorld;
  let admin: ApiUser;
  let editor: ApiUser;

  const inCollection = (collection_id: string) => ({ tgt_type: 'collection', collection_id });
  const inService = (minion_id: string) => ({ tgt_type: 'minion', master: '_services', minion_id });
  const create = (target: object, name: string, value: unknown) =>
    sendOk(admin, 'POST /pillars', { ...target, name, value });
  const createService = (id: string) => sendOk(admin, 'POST /services', { id, types: [] });
  const give = (user: ApiUser, id: string, collections: string[], query = '') =>
    sendAs(user, `PUT /services/${id}${query}`, { collections }, IF_MATCH_ANY);
  const explain = (id: string, query = '', user = admin) =>
    sendAs(user, `GET /explain?master=_services&minion_id=${id}${query}`);
  const readValues = async (id: string, query = '') => {
    const { keys, detail } = await explain(id, query);
    assert.ok(keys, String(detail));
    return Object.fromEntries((keys as JsonRow[]).map(({ name, value }) => [name, value]));
  };
  const sendText = async ({ url, token }: ApiUser, route: string, body?: string) => {
    const response = await fetch(url + route, {
      method: body === undefined ? 'GET' : 'POST',
      headers: {
        authorization: `Bearer ${token}`,
        accept: 'application/x-ndjson',
        'content-type': 'application/x-ndjson',
      },
      body: body ?? null,
    });
    return { status: response.status, text: await response.text() };
  };
  const toLines = (records: readonly object[]) =>
    records.map((record) => `${JSON.stringify(record)}\n`).join('');
  const findEffects = async (write: Promise<JsonRow>) => {
    const { id, detail } = await write;
    assert.ok(id, String(detail));
    return (await sendOk(admin, `GET /proposals/${id}/effects`)).effects as {
      changes: JsonRow[];
      broken: JsonRow[];
    };
  };
  const proposePillar = (target: object, name: string, content: object) =>
    sendAs(admin, 'POST /pillars?propose=true', { ...target, name, ...content });
  const runCli = async (args: string, user = admin) => {
    const env = { COLONNADE_URL: user.url, COLONNADE_TOKEN: String(user.token), HOME: teams.world.dir };
    const { code, output } = await runAsOnTerminal(args.split(' '), { env, cwd: teams.world.dir });
    assert.equal(code, 0, output);
    return stripVTControlCharacters(output);
  };

  before(async () => {
    const env = (await prepareEnv?.()) ?? {};
    teams = resources.use(await startTeamsWorld({ env, start: inProcess, signIn: { teams: TEAMS } }));
    resources.use(await startMerger(teams.world, env));
    ({ admin } = teams);
    editor = await createToken(admin, 'token/editor', 'editor');
    await sendOk(admin, 'POST /collections', { id: 'web-shop', name: 'web-shop', parent_id: 'web' });
    await sendOk(admin, 'PUT /masters/m1/minions/web-1', { collections: ['web-shop'] }, IF_ABSENT);
    await create({ tgt_type: 'root' }, 'motd', 'for hosts');
    await create(inCollection('web'), 'nginx', { workers: 4 });
    await create(inCollection('db'), 'port', 5432);
    await createService('shop');
    await runCli('service set shop --collection web-shop');
  });
  after(() => resources.disposeAsync());

  test('a service gets its collections, their ancestors and its own pillars, but never base', async () => {
    const { clock, collections } = await sendOk(admin, 'GET /services/shop');
    assert.deepEqual(collections, ['web-shop']);
    const { pid } = await create(inService('shop'), 'own', 1);
    assert.deepEqual(await readValues('shop'), { nginx: { workers: 4 }, own: 1 });
    assert.deepEqual(await readValues('shop', `&at=${clock}`), { nginx: { workers: 4 } });
    for (const env of ['base', 'auto,prod'])
      assertRefused(await explain('shop', `&pillarenv=${env}`), 403, /"auto"/u);
    assert.match(await runCli('explain --service shop'), /^service shop, clock \d+\r?\n.*nginx/su);
    assertRefused(
      await sendAs(admin, 'DELETE /services/shop', undefined, IF_MATCH_ANY),
      409,
      /1 pillar of its own/u,
    );
    await sendOk(admin, `DELETE /pillars/${pid}`, undefined, IF_MATCH_ANY);
  });

  test('a service makes no lookups, so its explanation has none', async () => {
    const perEnv = 'colonnade_secret/per-env';
    const shared = 'colonnade_secret/shared';
    const secrets = [
      await create(inCollection('web'), `${perEnv};env=stage`, 'v'),
      await create(inCollection('web'), shared, 'v'),
    ];
    const outline = { password: { '!secret-ref': shared } };
    const user = await sendOk(admin, 'POST /pillars', { ...inCollection('web'), name: 'app', outline });
    const { lookups } = await sendOk(admin, 'GET /explain?lookups=all&master=m1&minion_id=web-1');
    assert.deepEqual(
      (lookups as { failing: JsonRow[] }).failing.map(({ name }) => name),
      [perEnv],
    );
    for (const query of ['', '&lookups=all', '&lookup=shared']) {
      assert.equal((await explain('shop', query)).lookups, undefined);
      assert.deepEqual(Object.keys(await readValues('shop', query)), ['app', 'nginx']);
    }
    const text = await runCli('explain --service shop');
    assert.match(text, /app:password.*colonnade_secret\/shared/su);
    assert.doesNotMatch(text, /look/u);
    for (const { pid } of [user, ...secrets])
      await sendOk(admin, `DELETE /pillars/${pid}?force=true`, undefined, IF_MATCH_ANY);
  });

  test('an editor cannot add a scope directly, by import, by a proposal or by a move', async () => {
    assertRefused(await give(editor, 'shop', ['web-shop', 'db']), 403, /service:write/u);
    const dbEditor = await teams.createMember('db', ['editor']);
    await createService('db-sync');
    for (const query of ['', '?propose=true'])
      assertRefused(
        await give(dbEditor, 'db-sync', ['db'], query),
        403,
        /secret:reveal for the collection db/u,
      );
    assertRefused(
      await sendAs(editor, 'PATCH /collections/web-shop', { parent_id: 'db' }, IF_MATCH_ANY),
      403,
      NEEDS_DB,
    );
    for (const record of [
      { kind: 'minion', master: '_services', id: 'shop', collections: ['web-shop', 'db'] },
      { kind: 'collection', id: 'web-shop', name: 'web-shop', parent_id: 'db' },
    ]) {
      const { status, text } = await sendText(editor, '/import', toLines([record]));
      assertRefused({ status, detail: text }, 403, NEEDS_DB);
    }
    assert.deepEqual(await readValues('shop'), { nginx: { workers: 4 } });
    const setByImport = (collections: string[]) =>
      sendText(
        editor,
        '/import',
        toLines([{ kind: 'minion', master: '_services', id: 'shop', collections }]),
      );
    assert.equal((await setByImport(['web'])).status, 200, 'it may take a scope away');
    assert.equal((await setByImport(['web-shop'])).status, 403);
    assert.equal((await give(admin, 'shop', ['web-shop'])).status, 200);
  });

  test('a team owns the record through its services, and needs an admin for ancestors outside it', async () => {
    const web = await teams.createMember('web');
    await createService('web-app');
    assertRefused(await give(web, 'web-app', ['web']), 403, /collection linux/u);
    await give(admin, 'web-app', ['web']);
    await sendOk(web, 'PUT /services/web-app', { collections: ['web-shop'] }, IF_MATCH_ANY);
    assertRefused(await give(web, 'web-app', ['web-shop', 'monitoring']), 403, /collection monitoring/u);
    assert.equal((await explain('web-app', '', web)).status, 200);
    assertRefused(await explain('shop', '', web), 403, /not one of your team's services/u);
    await sendOk(web, 'DELETE /services/web-app', undefined, IF_MATCH_ANY);
    await createService('web-app');
    assertRefused(await explain('web-app'), 422, /has no collections yet/u);
  });

  test("a team's secret reference cannot follow a link that only its service receives", async () => {
    await sendOk(admin, 'POST /collections', { id: 'vault', name: 'vault' });
    const vault = { ...inCollection('vault'), hidden: true };
    await sendOk(admin, 'POST /pillars', { ...vault, name: 'root_key', outline: { '!secret': 'hunter2' } });
    await sendOk(admin, 'POST /pillars', {
      ...vault,
      name: 'web/link',
      outline: { '!secret-ref': 'root_key' },
    });
    await createService('web-sync');
    assert.equal((await give(admin, 'web-sync', ['vault'])).status, 200);
    const copy = { ...inService('web-sync'), name: 'copy', outline: { '!secret-ref': 'web/link' } };
    assertRefused(
      await sendAs(await teams.createMember('web'), 'POST /pillars', copy),
      403,
      /end of the chain/u,
    );
    await sendOk(admin, 'DELETE /services/web-sync', undefined, IF_MATCH_ANY);
  });

  test('a misspelled collection is reported before any question', async () => {
    const { code, output } = await runAsOnTerminal(
      'service set shop --collection web --collection web-shp'.split(' '),
      {
        env: { COLONNADE_URL: admin.url, COLONNADE_TOKEN: String(admin.token), HOME: teams.world.dir },
        cwd: teams.world.dir,
        typed: 'no\n',
      },
    );
    assert.notEqual(code, 0);
    assert.match(output, /there is no collection web-shp.*colonnade collection list/su);
    assert.doesNotMatch(output, /loses/u);
  });

  test('a change first names the keys that would stop reading', async () => {
    await sendOk(admin, 'POST /collections', { id: 'solo', name: 'solo' });
    await createService('solo');
    await give(admin, 'solo', ['solo']);
    const { id } = await sendOk(await teams.createMember('solo'), 'POST /services/solo/enrolments', {});
    const request = { master: '_services', minion_id: 'solo', collections: ['solo', 'monitoring'] };
    const { stopped_keys } = await sendOk(admin, 'POST /explain/preview', request);
    assert.ok(String(stopped_keys).includes(String(id)), String(stopped_keys));
    const declined = await runAsOnTerminal(
      'service set solo --collection solo --collection monitoring'.split(' '),
      {
        env: { COLONNADE_URL: admin.url, COLONNADE_TOKEN: String(admin.token), HOME: teams.world.dir },
        cwd: teams.world.dir,
        typed: 'no\n',
      },
    );
    assert.match(declined.output, new RegExp(`this stops 1 key .*${id}.*nothing was done`, 'su'));
    assert.deepEqual((await sendOk(admin, 'GET /services/solo')).collections, ['solo']);
    assert.deepEqual((await give(admin, 'solo', request.collections)).warnings, [stopped_keys]);
    await sendOk(admin, 'DELETE /services/solo', undefined, IF_MATCH_ANY);
  });

  test('effects count a service where its merge changes, and nowhere else', async () => {
    const listRows = async (...args: Parameters<typeof proposePillar>) =>
      (await findEffects(proposePillar(...args))).changes.map(({ minions }) => minions);
    assert.deepEqual(await listRows(inCollection('web-shop'), 'nginx', { value: { workers: 8 } }), [
      [SHOP, 'm1/web-1'],
    ]);
    assert.deepEqual(await listRows({ tgt_type: 'root' }, 'ntp', { value: 1 }), [['m1/web-1']]);
    assert.deepEqual(await listRows({ tgt_type: 'root', env: 'prod' }, 'ntp', { value: 1 }), [['m1/web-1']]);
    const lookup = { outline: { '!secret': 'hunter2' }, hidden: true };
    assert.deepEqual(await listRows(inCollection('web'), 'colonnade_secret/key', lookup), [['m1/web-1']]);
    const joined = await findEffects(give(admin, 'shop', ['web-shop', 'db'], '?propose=true'));
    assert.deepEqual(
      joined.changes.map((row) => row.path),
      ['port'],
    );
    const banner = { ...inCollection('web'), name: 'banner', outline: { '!ref': 'motd' } };
    assertRefused(await sendAs(admin, 'POST /pillars', banner), 409, /banner for service shop:/u);
  });

  test("a collection's schema covers a service, and one in base does not", async () => {
    const required = { schema: { type: 'object', properties: { workers: { maximum: 4 } } } };
    const breakOwn = () =>
      sendAs(admin, 'POST /pillars', { ...inService('shop'), name: 'nginx', value: { workers: 9 } });
    await sendOk(admin, `PUT /schemas/${encodeURIComponent('root:nginx')}`, required, IF_ABSENT);
    await sendOk(admin, `DELETE /pillars/${(await breakOwn()).pid}`, undefined, IF_MATCH_ANY);
    await sendOk(admin, `PUT /schemas/${encodeURIComponent('collection:web:nginx')}`, required, IF_ABSENT);
    assertRefused(await breakOwn(), 422, /\(service shop\)/u);
  });

  test('rules, lists, counts, tokens, moves, inventories, tasks and events skip services', async () => {
    const rule = {
      any: [
        { field: 'minion_id', op: 'glob', pattern: 'shop*' },
        { field: 'master', op: 'ne', value: 'm1' },
      ],
    };
    assert.equal(
      (await sendText(admin, '/import', toLines([{ kind: 'collection', id: 'ruled', name: 'r', rule }])))
        .status,
      200,
    );
    await give(admin, 'shop', ['web-shop']);
    assert.doesNotMatch(String((await explain('shop')).scopes), /ruled/u);
    for (const route of [
      '/masters',
      '/minions',
      '/minions?limit=1',
      '/minions?collection=web-shop',
      '/counts',
      '/health',
    ])
      assert.doesNotMatch(JSON.stringify(await sendAs(admin, `GET ${route}`)), /_services/u, route);
    assert.equal((await sendOk(admin, 'GET /counts')).minions, 1);
    for (const [request, body] of [
      ['POST /masters', { id: '_services' }],
      ['POST /masters/_services/tokens', {}],
      ['POST /masters/_services/enrolments', {}],
      ['POST /tokens', { sub: 'token/x', inventories_of: '_services' }],
      ['PUT /masters/_services/minions/shop', { collections: [] }],
      ['POST /masters/_services/minions/shop/move', { id: 'other' }],
      ['POST /masters/_services/minions/shop/enrolments', {}],
      ['POST /masters/m1/minions/web-1/move', { master: '_services' }],
      ['POST /inventories', { master: '_services', minion_id: 'shop' }],
    ] as const) {
      const { status } = await sendAs(admin, request, body, IF_MATCH_ANY);
      assert.ok([400, 404, 422].includes(status), `${request}: ${status}`);
    }
    assertRefused(
      await sendAs(admin, 'DELETE /masters/_services', undefined, IF_MATCH_ANY),
      404,
      /no such master/u,
    );
    const readEvents = async () =>
      (await readStream(teams.world.bus, EVENTS_STREAM)).map(({ subject, data }) => `${subject} ${data}`);
    await waitFor('the last event', async () =>
      (await readEvents()).some((event) => event.includes('ruled')),
    );
    assert.deepEqual(
      (await readEvents()).filter((event) => /^\S*\.minion\.(?!inventory-failed).*_services/u.test(event)),
      [],
    );
  });

  test('an export restores a service with its collections, and the history lists them', async () => {
    await createService('mail');
    await give(admin, 'mail', ['monitoring']);
    assertRefused(
      await sendAs(admin, 'DELETE /collections/monitoring', undefined, IF_MATCH_ANY),
      409,
      /has services/u,
    );
    const { text } = await sendText(admin, '/export?format=json');
    assert.doesNotMatch(text, /"id":"_services"/u);
    await sendOk(admin, 'DELETE /services/mail', undefined, IF_MATCH_ANY);
    const orphan = await sendText(
      admin,
      '/import',
      toLines([{ kind: 'minion', master: '_services', id: 'mail' }]),
    );
    assert.match(orphan.text, /no such service/u);
    const imported = await sendText(admin, '/import', text);
    assert.equal(imported.status, 200, imported.text);
    assert.deepEqual((await sendOk(admin, 'GET /services/mail')).collections, ['monitoring']);
    const { items } = await sendOk(admin, 'GET /masters/_services/minions/mail/history');
    assert.equal((items as unknown[]).length, 3);
    const reversed = [
      { kind: 'minion', master: '_services', id: 'mail', collections: [] },
      { kind: 'service', id: 'mail', types: [{ type: 'sent' }] },
    ];
    assert.match((await sendText(admin, '/import', toLines(reversed))).text, /must come before/u);
  });

  test('pull writes a service, a plan names it, and render omits it', async () => {
    const folder = path.join(teams.world.dir, 'pulled');
    await runCli(`pull ${folder}`);
    assert.match(await readFile(path.join(folder, 'minions/_services/shop.yaml'), 'utf8'), /web-shop/u);
    await runCli(`render ${folder} --out rendered`);
    assert.deepEqual(await readdir(path.join(teams.world.dir, 'rendered/minions')), [
      '.rendered',
      'web-1.sls',
    ]);
    const file = path.join(folder, 'collections/web.yaml');
    await writeFile(file, (await readFile(file, 'utf8')).replace('workers: 4', 'workers: 3'));
    assert.match(await runCli(`plan ${folder}`), /nginx:workers .*service shop, m1\/web-1/u);
  });

  test("a repository's files hold the memberships, and an editor cannot add to them", async () => {
    await sendOk(admin, 'POST /repositories', { id: 'main', owns: [{ kind: 'all' }] });
    const { text } = await sendText(admin, '/estate-files?repository=main');
    const [{ seen }, ...records] = text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    const files = records.map((record) =>
      record.master === '_services' && record.id === 'mail' ? { ...record, collections: ['db'] } : record,
    );
    const head = {
      kind: 'head',
      records: files.length,
      seen,
      repository: 'main',
      commit: '5d41402a'.repeat(5),
    };
    const plan = await sendText(editor, '/estate-files/plan', toLines([head, ...files]));
    assert.match(plan.text, /Giving a service a scope needs [^"]*someone else must apply/u);
    const refused = await sendText(editor, '/estate-files/apply', toLines([head, ...files]));
    assertRefused(
      { status: refused.status, detail: refused.text },
      403,
      /secret:reveal for the collection db/u,
    );
    const applied = await sendText(admin, '/estate-files/apply', toLines([head, ...files]));
    assert.equal(applied.status, 200, applied.text);
    assert.deepEqual(await readValues('mail'), { port: 5432 });
  });

  test('a protection holds the changes that reach only a service, and a held deletion revokes nothing', async () => {
    const lead = await createToken(admin, 'lead', 'editor');
    await sendOk(admin, 'PUT /protections/db', { collection: 'db', approvers: ['lead'] }, IF_ABSENT);
    const held = /held by the protection db/u;
    await sendOk(admin, 'POST /collections', { id: 'extra', name: 'extra' });
    const { token } = await sendOk(admin, 'POST /services/mail/enrolments', {});
    assertRefused(await give(admin, 'mail', ['db', 'extra']), 409, held);
    assertRefused(await sendAs(admin, 'DELETE /services/mail', undefined, IF_MATCH_ANY), 409, held);
    await sendOk({ ...admin, token }, 'POST /identity/enrol', { secret: 'a'.repeat(64) });

    const { id } = await give(admin, 'mail', ['db', 'extra'], '?propose=true');
    assert.equal((await approve(lead, id)).status, 200);
    assertRefused(await apply(lead, id), 403, /secret:reveal for the collection extra/u);
    assert.equal((await apply(admin, id)).status, 200);
    assertRefused(
      await sendAs(admin, 'POST /pillars', { ...inCollection('extra'), name: 'a', value: 1 }),
      409,
      held,
    );

    const deletion = await sendOk(admin, 'DELETE /services/mail?propose=true', undefined, IF_MATCH_ANY);
    await approve(lead, deletion.id);
    assertRefused(await apply(lead, deletion.id), 403, /service:write/u);
    assert.equal((await apply(admin, deletion.id)).status, 200);
    assertRefused(await sendAs(admin, 'GET /services/mail'), 404, /no such service/u);
  });
}
