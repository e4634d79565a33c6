// A service reads its merged pillars with its identity, and waits for them to change.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { readAuditRecords } from '@colonnade/test-support/pillar-api/harness';
import {
  type ApiUser,
  IF_MATCH_ANY,
  type JsonRow,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { startTeamsWorld, type TeamsWorld } from '@colonnade/test-support/pillar-api/teams';
import { waitFor } from '@colonnade/test-support/wait-for';

type Host = ApiUser & { id: string };

export function defineServicePillarTests(prepareEnv?: () => Promise<Record<string, string>>): void {
  let teams: TeamsWorld;
  let admin: ApiUser;
  let shop: Host;
  const pids = new Map<string, unknown>();

  before(async () => {
    teams = await startTeamsWorld({ env: { ...(await prepareEnv?.()), REQUESTS_BURST: '10000' } });
    admin = teams.admin;
    await sendOk(admin, 'POST /collections', { id: 'web-shop', name: 'Shop', parent_id: 'web' });
    await sendOk(admin, 'POST /pillars', {
      tgt_type: 'root',
      name: 'monitoring_token',
      value: 'base',
      is_secret: true,
    });
    await createPillar('web', 'nginx', { value: { workers: 4 } });
    await createPillar('web', 'tls_key_passphrase', { value: 'first', is_secret: true });
    await createPillar('web-shop', 'nginx', { value: { workers: 16 } });
    await createPillar('web-shop', 'shop_db', {
      outline: { password: { '!secret': 'shop-password' }, connections: { '!ref': 'nginx:workers' } },
    });
    await createPillar('db', 'db_password', { value: 'db-password', is_secret: true });
    shop = await createService('shop');
  });
  after(() => teams[Symbol.asyncDispose]());

  async function createPillar(collection_id: string, name: string, fields: object): Promise<void> {
    const { pid } = await sendOk(admin, 'POST /pillars', {
      tgt_type: 'collection',
      collection_id,
      name,
      ...fields,
    });
    pids.set(`${collection_id}/${name}`, pid);
  }

  async function createService(id: string): Promise<Host> {
    await sendOk(admin, 'POST /services', { id, types: [{ type: 'order.placed' }] });
    return await enroll(admin, id);
  }

  async function enroll(creator: ApiUser, service: string): Promise<Host> {
    const { id, token } = await sendOk(creator, `POST /services/${service}/enrolments`);
    const secret = randomBytes(32).toString('hex');
    const identity = await sendOk({ url: admin.url, token }, 'POST /identity/enrol', { secret });
    return { id: String(id), token: identity.token, url: admin.url };
  }

  const give = (service: string, ...collections: string[]) =>
    sendOk(admin, `PUT /services/${service}`, { collections }, IF_MATCH_ANY);
  const setSecret = (key: string, secret: string) =>
    sendOk(admin, `PUT /pillars/${pids.get(key)}/outline`, { outline: { '!secret': secret } }, IF_MATCH_ANY);

  async function read({ url, token }: ApiUser, etag?: string, waitS = 0) {
    const auditId = crypto.randomUUID();
    const response = await fetch(`${url}/identity/pillars${waitS === 0 ? '' : `?wait_s=${waitS}`}`, {
      headers: {
        authorization: `Bearer ${token}`,
        'audit-id': auditId,
        ...(etag && { 'if-none-match': etag }),
      },
    });
    const body = (response.status === 304 ? {} : await response.json()) as JsonRow & { items?: JsonRow[] };
    const pillars = Object.fromEntries((body.items ?? []).map(({ name, value }) => [name, value]));
    return { status: response.status, etag: response.headers.get('etag') ?? '', body, pillars, auditId };
  }

  /** By the time that a short wait has ended, the long ones that were sent before it are waiting. */
  const assertUnchanged = async (host: ApiUser, etag: string) =>
    assert.equal((await read(host, etag, 1)).status, 304);

  test('a service without collections has no pillars', async () => {
    const { status, body } = await read(shop);
    assert.deepEqual([status, body.items], [200, []]);
  });

  test('it gets its collections and their ancestors, merged and decrypted, but not base', async () => {
    await give('shop', 'web-shop');
    const { pillars, auditId } = await read(shop);
    assert.deepEqual(pillars, {
      nginx: { workers: 16 },
      tls_key_passphrase: 'first',
      shop_db: { password: 'shop-password', connections: 16 },
    });
    const revealed = await waitFor('the records of both secrets', async () => {
      const records = (await readAuditRecords(teams.world.bus)).filter(
        ({ verb, user }) => verb === 'reveal' && user.username === 'service:shop',
      );
      return records.length === 2 ? records : undefined;
    });
    assert.deepEqual(revealed.map(({ objectRef }) => objectRef?.name).sort(), [
      'shop_db',
      'tls_key_passphrase',
    ]);
    for (const record of revealed) assert.ok(JSON.stringify(record).includes(shop.id), auditId);
  });

  test('its own pillars win, and it gets its own generated values', async () => {
    await sendOk(admin, 'POST /collections', { id: 'jobs', name: 'Jobs' });
    await createPillar('jobs', 'limit', { value: 1 });
    await createPillar('jobs', 'cookie', { outline: { '!generate': { type: 'password', per: 'minion' } } });
    const hosts = [await createService('job-1'), await createService('job-2')];
    const pillars = [];
    for (const [index, host] of hosts.entries()) {
      await give(`job-${index + 1}`, 'jobs');
      pillars.push((await read(host)).pillars);
    }
    assert.deepEqual(Object.keys(pillars[0]).sort(), ['cookie', 'limit']);
    assert.equal(typeof pillars[0].cookie, 'string');
    assert.notEqual(pillars[0].cookie, pillars[1].cookie);
    const own = { tgt_type: 'minion', master: '_services', minion_id: 'job-1' };
    await sendOk(admin, 'POST /pillars', { ...own, name: 'limit', value: 2, is_secret: true });
    assert.deepEqual((await read(hosts[0] as Host)).pillars, { ...pillars[0], limit: 2 });
  });

  test("a key of the previous release, or a team editor's, handles only events", async () => {
    const old = await createService('web-old');
    await give('web-old');
    // The previous release stored nothing about an enrollment's creator.
    await rm(path.join(teams.world.dir, 'kms', 'service-keys', `${old.id}.json`));
    for (const host of [old, await enroll(await teams.createMember('web', ['editor']), 'web-old')]) {
      const { status, body } = await read(host);
      assert.deepEqual([status, body.reason], [403, 'events_only_key']);
      await sendOk(host, 'POST /events', { id: host.id, type: 'order.placed' });
      const { etag } = await read(await enroll(admin, 'web-old'));
      assert.equal((await read(host, etag)).status, 403);
    }
  });

  test('a service gains no scope that a key would read for a creator who has lost the right', async () => {
    const createAnn = async (role: string) => {
      const { id, token } = await sendOk(admin, 'POST /tokens', { sub: 'token/ann', roles: [role] });
      return { id, token: String(token), url: admin.url };
    };
    const assertRefused = async (route: string, body: object) => {
      const answer = await sendAs(admin, route, body, IF_MATCH_ANY);
      assert.equal(answer.status, 409);
      assert.match(JSON.stringify(answer), new RegExp(`token/ann.*service unenrol till ${host.id}`, 'u'));
    };
    await sendOk(admin, 'POST /services', { id: 'till', types: [{ type: 'order.placed' }] });
    for (const id of ['till-a', 'till-b']) await sendOk(admin, 'POST /collections', { id, name: id });
    const ann = await createAnn('admin');
    const host = await enroll(ann, 'till');
    await give('till', 'till-a');
    await sendOk(admin, `DELETE /tokens/${ann.id}`, undefined, IF_MATCH_ANY);
    await assertRefused('PUT /services/till', { collections: ['till-a', 'db'] });
    await createAnn('editor');
    await assertRefused('PATCH /collections/till-a', { parent_id: 'db' });
    await give('till', 'till-a');
    const { status, pillars } = await read(host);
    assert.deepEqual([status, pillars], [200, {}]);

    const renewed = await createAnn('admin');
    await give('till', 'till-a', 'till-b');
    await sendOk(admin, `DELETE /tokens/${renewed.id}`, undefined, IF_MATCH_ANY);
    await give('till', 'till-a');
    await sendOk(admin, `DELETE /services/till/enrolments/${host.id}`);
    await give('till', 'db');
  });

  test("a key reads only while its creator could reveal all of the service's scopes", async () => {
    const admins = await createService('web-cart');
    const members = await enroll(await teams.createMember('web'), 'web-cart');
    await give('web-cart');
    const { status, etag } = await read(members);
    assert.equal(status, 200);
    const waiting = read(members, etag, 30);
    await assertUnchanged(members, etag);
    // The team owns web, but not its parent.
    const { warnings } = await give('web-cart', 'web');
    assert.match(String(warnings), new RegExp(`stops 1 key .*${members.id} \\(created by token/web\\)`, 'u'));
    assert.deepEqual([(await waiting).status, (await read(admins)).status], [403, 200]);
    const listAccess = async () =>
      (await sendOk(admin, `GET /pillars/${pids.get('web/tls_key_passphrase')}/access`)) as JsonRow as Record<
        string,
        { entries: JsonRow[] }
      >;
    const { services, minions, masters } = await listAccess();
    assert.deepEqual([minions?.entries, masters?.entries], [[], []]);
    assert.deepEqual(
      services?.entries.map(({ name, team, key_creators }) => [name, team, key_creators]),
      [
        ['shop', undefined, ['bootstrap-admin']],
        ['web-cart', 'web', ['bootstrap-admin']],
      ],
    );
    await give('web-cart');
    assert.deepEqual((await read(members)).body.items, []);
  });

  test('a rotation wakes its readers on every replica, and other writes wake nobody', async () => {
    const replica = await teams.world.startApi();
    const hosts = [shop, { ...shop, url: replica.url }];
    const { etag } = await read(shop);
    const waiting = hosts.map((host) => read(host, etag, 30));
    await setSecret('db/db_password', 'other');
    await sendOk(admin, 'POST /collections', { id: 'unrelated', name: 'Unrelated' });
    await sendOk(admin, `PUT /pillars/${pids.get('web/nginx')}`, { value: { workers: 5 } }, IF_MATCH_ANY);
    await assertUnchanged(shop, `W/${etag}`);
    await setSecret('web/tls_key_passphrase', 'second');
    const [first, second] = await Promise.all(waiting);
    assert.deepEqual([first?.pillars.tls_key_passphrase, second?.pillars], ['second', first?.pillars]);
    assert.notEqual(first?.etag, etag);

    const interrupted = read({ ...shop, url: replica.url }, first?.etag, 30);
    await assertUnchanged({ ...shop, url: replica.url }, String(first?.etag));
    await replica[Symbol.asyncDispose]();
    assert.equal((await interrupted).status, 304);
  });

  test('moving one of its collections wakes it', async () => {
    const host = await createService('mover');
    await sendOk(admin, 'POST /collections', { id: 'moved', name: 'Moved' });
    await give('mover', 'moved');
    const { etag } = await read(host);
    const waiting = read(host, etag, 30);
    await assertUnchanged(host, etag);
    await sendOk(admin, 'PATCH /collections/moved', { parent_id: 'db' }, IF_MATCH_ANY);
    assert.deepEqual((await waiting).pillars, { db_password: 'other' });
  });

  test('a key that is revoked during the wait gets nothing', async () => {
    const host = await enroll(admin, 'shop');
    const { etag } = await read(host);
    const waiting = read(host, etag, 30);
    await assertUnchanged(host, etag);
    await sendOk(admin, `DELETE /services/shop/enrolments/${host.id}`);
    await sendOk(
      admin,
      `PUT /pillars/${pids.get('web-shop/nginx')}`,
      { value: { workers: 17 } },
      IF_MATCH_ANY,
    );
    assert.equal((await waiting).status, 401);
  });

  test('a 304 needs no key and leaves no record, but a changed answer is recorded', async () => {
    const changed = await read(shop, '"old"');
    await teams.world.kms.kill('SIGTERM');
    const unchanged = await read(shop, changed.etag);
    await teams.world.kms.restart();
    assert.deepEqual([changed.status, unchanged.status, unchanged.etag], [200, 304, changed.etag]);
    const auditIds = (await readAuditRecords(teams.world.bus)).map(({ auditID }) => auditID);
    assert.deepEqual(
      [auditIds.includes(changed.auditId), auditIds.includes(unchanged.auditId)],
      [true, false],
    );
  });

  test('an unquoted ETag and a long wait are refused', async () => {
    const unquoted = await sendAs(shop, 'GET /identity/pillars', undefined, { 'if-none-match': 'abc' });
    assert.deepEqual([unquoted.status, unquoted.field], [400, 'If-None-Match']);
    assert.equal((await sendAs(shop, 'GET /identity/pillars?wait_s=31')).field, 'wait_s');
  });
}
