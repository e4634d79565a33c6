// What holds for a team when it creates a record still holds after moves and renames, and an apply keeps or deletes
// lookup secrets by what earlier commits contained.
import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { after, before, describe, test } from 'node:test';
import {
  type ApiUser,
  assertRefused,
  createToken,
  IF_ABSENT,
  IF_MATCH_ANY,
  type JsonRow,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { moveSecrets, startTeamsWorld, type TeamsWorld } from '@colonnade/test-support/pillar-api/teams';
import { inProcess } from './in-process.ts';

let teams: TeamsWorld;
let admin: ApiUser;
let web: ApiUser;
let db: ApiUser;

before(async () => {
  teams = await startTeamsWorld({ start: inProcess });
  ({ admin } = teams);
  web = await teams.createMember('web');
  db = await teams.createMember('db');
  await moveSecrets(teams);
  await sendOk(admin, 'POST /tasks/templates', { id: 'deploy', name: 'Deploy', schema: true });
});
after(() => teams[Symbol.asyncDispose]());

const minionPath = (id: string) => `/masters/m1/minions/${id}`;
const addCollection = (id: string, parent_id = 'web') =>
  sendOk(admin, 'POST /collections', { id, name: id, parent_id });
const addMinion = (id: string, ...collections: string[]) =>
  sendOk(admin, `PUT ${minionPath(id)}`, { collections }, IF_ABSENT);
const join = (user: ApiUser, id: string, ...collections: string[]) =>
  sendAs(user, `PUT ${minionPath(id)}`, { collections }, IF_MATCH_ANY);
const move = (user: ApiUser, id: string, parent_id: string, query = '') =>
  sendAs(user, `PATCH /collections/${id}${query}`, { parent_id }, IF_MATCH_ANY);
const remove = (path: string) => sendOk(admin, `DELETE ${path}`, undefined, IF_MATCH_ANY);
const putSchema = (user: ApiUser, id: string) =>
  sendAs(user, `PUT /schemas/collection:${id}:pg_port`, { schema: { const: 5432 } }, IF_ABSENT);

let commitCount = 0;

/** Returns a checkout, whose `records` are the repository's files. */
async function pull(user: ApiUser, repository: string) {
  const headers = { authorization: `Bearer ${user.token}`, 'content-type': 'application/x-ndjson' };
  const pulled = await fetch(`${user.url}/estate-files?repository=${repository}`, { headers });
  const [{ seen }, ...records] = (await pulled.text())
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  async function send(route: string, files: readonly object[], head: object = {}) {
    const { applied } = await sendOk(admin, `GET /repositories/${repository}`);
    commitCount += 1;
    const commit = String(commitCount).padStart(40, '0');
    const last = (applied as JsonRow | null)?.commit;
    const lines = [
      { kind: 'head', records: files.length, seen, repository, commit, after: last, ...head },
      ...files,
    ];
    const body = lines.map((line) => JSON.stringify(line)).join('\n');
    const response = await fetch(`${user.url}/estate-files/${route}`, {
      method: 'POST',
      headers: { ...headers, 'colonnade-reason': 'Why' },
      body,
    });
    return { ...((await response.json()) as JsonRow), status: response.status } as JsonRow & {
      status: number;
    };
  }
  return { records: records as JsonRow[], send };
}

describe("a team's change", () => {
  const FOREIGN = /would apply to a minion that is not your team's/u;
  const CONSTRAINTS: Record<string, (id: string) => Promise<{ status: number }>> = {
    schema: (id) => putSchema(web, id),
    task: (id) => sendAs(web, 'POST /tasks', { tpl_id: 'deploy', collections: [id], pillars: [] }),
  };

  before(async () => {
    for (const id of ['shop', 'own']) await addCollection(id);
    await addCollection('shop-eu', 'shop');
    await addMinion('db-1', 'db', 'shop-eu');
    await addMinion('web-1', 'own');
    await addMinion('web-shared', 'db');
  });

  for (const [kind, constrain] of Object.entries(CONSTRAINTS))
    test(`can't move another team's host below a ${kind}`, async () => {
      await addCollection(kind);
      await addCollection(`${kind}-child`, kind);
      assert.equal((await constrain(kind)).status, 201);
      for (const query of ['', '?propose=true'])
        assertRefused(await move(web, 'shop', `${kind}-child`, query), 403, FOREIGN);
      assert.equal((await move(web, 'own', kind)).status, 200);
      assert.equal((await move(admin, 'shop', kind)).status, 200);
      assert.equal((await move(web, 'shop', `${kind}-child`)).status, 200);
      assert.equal((await move(web, 'shop', 'web')).status, 200);
    });

  test("can't put a shared host under the team's schema", async () => {
    assertRefused(await join(web, 'web-shared', 'db', 'schema'), 403, /limit the values of db/u);
    assert.equal((await join(web, 'web-shared', 'db', 'task')).status, 200);
    assert.equal((await join(web, 'web-1', 'own', 'schema')).status, 200);
    await addCollection('fleet', 'linux');
    await addMinion('web-2', 'fleet');
    assert.equal((await join(web, 'web-2', 'fleet', 'schema')).status, 200);
  });

  test("gains nothing from the right to read the other team's hosts", async () => {
    const team_roles = [{ role: 'editor', team: 'web' }];
    const { token } = await sendOk(admin, 'POST /tokens', { sub: 'reader', roles: ['viewer'], team_roles });
    const reader = { ...admin, token };
    assertRefused(await putSchema(reader, 'shop'), 403, FOREIGN);
    assertRefused(await move(reader, 'shop', 'schema'), 403, FOREIGN);
    assert.equal((await putSchema(reader, 'own')).status, 201);
  });

  test('is checked again when its proposal is applied', async () => {
    await addCollection('later');
    const { id, status } = await move(web, 'shop', 'later', '?propose=true');
    assert.equal(status, 202);
    assert.equal((await putSchema(web, 'later')).status, 201);
    assertRefused(await sendAs(web, `POST /proposals/${id}/apply`), 403, FOREIGN);
  });

  test('is judged as a whole in an apply', async () => {
    await sendOk(admin, 'POST /repositories', { id: 'web', team: 'web' });
    const { records, send } = await pull(web, 'web');
    const scope = { kind: 'collection', id: 'fresh' };
    const files = [
      { ...scope, name: 'fresh', parent: 'web' },
      ...records.map((record) => (record.id === 'shop' ? { ...record, parent: 'fresh' } : record)),
    ];
    const schema = { kind: 'schema', scope, name: 'pg_port', required: false, schema: { const: 5432 } };
    assert.match(JSON.stringify((await send('plan', [...files, schema])).problems), FOREIGN);
    assertRefused(await send('apply', [...files, schema]), 403, FOREIGN);
    assert.equal((await send('apply', files)).status, 200);
    await remove('/repositories/web');
  });

  test("can't make two repositories overlap, and neither can a scoped role's", async () => {
    for (const id of ['left', 'right', 'middle']) await addCollection(id);
    for (const id of ['left', 'right'])
      await sendOk(admin, 'POST /repositories', { id, owns: [{ kind: 'collection', id }] });
    assert.equal((await move(web, 'left', 'middle')).status, 200);
    const scoped = await createToken(admin, 'scoped', { role: 'editor', collections: ['web'] });
    for (const user of [web, scoped])
      assertRefused(await move(user, 'middle', 'right'), 403, /two repositories/u);
    for (const id of ['left', 'right']) await remove(`/repositories/${id}`);
  });

  test("can't bring another team's host under a protection", async () => {
    await addCollection('guarded');
    await createToken(admin, 'ben', 'editor');
    await sendOk(admin, 'PUT /protections/guarded', { collection: 'guarded', approvers: ['ben'] }, IF_ABSENT);
    assertRefused(await move(web, 'shop', 'guarded', '?propose=true'), 403, FOREIGN);
    assert.equal((await move(web, 'middle', 'guarded', '?propose=true')).status, 202);
  });
});

describe("a renamed host's pillar", () => {
  const rename = (user: ApiUser, id: string, to: string) =>
    sendOk(user, `POST ${minionPath(id)}/move`, { id: to }, IF_MATCH_ANY);
  async function addHost(minion_id: string): Promise<JsonRow> {
    await addMinion(minion_id);
    const target = { tgt_type: 'minion', master: 'm1', minion_id };
    return await sendOk(admin, 'POST /pillars', { ...target, name: 'key', value: 'old', is_secret: true });
  }
  async function listTargets(user: ApiUser, { pid }: JsonRow) {
    const { items = [] } = await sendAs(user, `GET /pillars/${pid}/versions`);
    return (items as JsonRow[]).map(({ tgt_id }) => tgt_id);
  }

  test('keeps its history within the team, until the host is deleted', async () => {
    const pillar = await addHost('web-a');
    const path = `/pillars/${pillar.pid}`;
    await sendOk(web, `POST ${path}/replace`, { value: 'new' }, IF_MATCH_ANY);
    await rename(web, 'web-a', 'web-b');
    await rename(web, 'web-b', 'web-c');
    assert.deepEqual(await listTargets(web, pillar), ['web-a', 'web-a', 'web-b', 'web-c']);
    assert.equal((await sendOk(web, `GET ${path}/diff`)).moved_with_minion, true);
    const restore = (user: ApiUser) =>
      sendAs(user, `POST ${path}/restore`, { tick: pillar.clock }, IF_MATCH_ANY);
    assert.equal((await restore(await teams.createMember('web', ['editor'], 'editor'))).status, 403);
    assert.equal((await restore(web)).status, 200);
    assert.equal((await sendOk(web, `POST ${path}/reveal`)).value, 'old');
    await remove(path);
    await remove(minionPath('web-c'));
    await addMinion('web-c');
    assert.deepEqual(await listTargets(web, pillar), []);
  });

  test("shows neither team the other's part of it", async () => {
    const pillar = await addHost('db-a');
    await rename(admin, 'db-a', 'web-d');
    await addMinion('db-a');
    assert.deepEqual([await listTargets(web, pillar), await listTargets(db, pillar)], [['web-d'], []]);
  });

  test('is not confused with one that was moved off a host before its deletion', async () => {
    const pillar = await addHost('web-e');
    const target = { tgt_type: 'minion', master: 'm1', minion_id: 'web-1' };
    await sendOk(web, `POST /pillars/${pillar.pid}/move`, target, IF_MATCH_ANY);
    await remove(minionPath('web-e'));
    assert.deepEqual(await listTargets(web, pillar), ['web-1']);
    assert.equal((await sendOk(admin, `GET /pillars/${pillar.pid}/diff`)).moved_with_minion, undefined);
  });
});

describe('a hidden pillar that the files lack', () => {
  const NAME = 'colonnade_secret/smtp';
  const DROP = { drop_generated: [NAME] };

  async function createRepository(id: string) {
    await addCollection(id, 'db');
    await sendOk(admin, 'POST /repositories', { id, owns: [{ kind: 'collection', id }] });
    const scope = { kind: 'collection', id };
    const target = { tgt_type: 'collection', collection_id: id };
    return {
      ...(await pull(admin, id)),
      kept: [{ scope: `collection ${id}`, name: NAME }],
      file: { kind: 'pillar', scope, name: NAME, hidden: true, form: { '!generate': { type: 'password' } } },
      create: () => sendOk(admin, 'POST /pillars', { ...target, name: NAME, value: 'by hand' }),
      async list() {
        const { items } = await sendOk(admin, 'POST /pillars/search', { tgt_type: 'collection' });
        return (items as JsonRow[]).filter(({ tgt_id }) => tgt_id === id);
      },
    };
  }

  test('is deleted by a revert if it is a lookup secret, but not again once it is restored by hand', async () => {
    const { records, send, file, list, kept } = await createRepository('revert');
    await send('apply', [...records, file]);
    const [{ pid, clock } = {}] = await list();
    assertRefused(await send('apply', records), 422, /drop_generated/u);
    const reverted = await send('apply', records, DROP);
    assert.deepEqual([reverted.counts, reverted.kept], [{ created: 0, updated: 0, deleted: 1 }, undefined]);
    assert.deepEqual(await list(), []);
    await sendOk(admin, `POST /pillars/${pid}/restore`, { tick: clock }, IF_ABSENT);
    assert.deepEqual((await send('apply', records, DROP)).kept, kept);
  });

  test('is kept and named until an applied commit has contained it', async () => {
    const { records, send, create, list, kept } = await createRepository('manual');
    await create();
    const pulled = await pull(admin, 'manual');
    for (const route of ['plan', 'apply']) {
      const plan = await pulled.send(route, records);
      assert.deepEqual(plan.kept, kept);
      assert.match(String(plan.notes), /colonnade_secret\/smtp in collection manual/u);
    }
    await pulled.send('apply', pulled.records);
    await remove(`/pillars/${(await list())[0]?.pid}`);
    await create();
    assert.deepEqual((await send('apply', records)).kept, kept);
    await send('apply', pulled.records);
    await send('apply', records);
    assert.deepEqual(await list(), []);
  });

  test('is kept and named if it is not a lookup secret, and a change by hand warns of drift', async () => {
    const { records, send, file, list } = await createRepository('other');
    await send('apply', [...records, { ...file, name: 'host', form: 'a' }]);
    const [{ pid } = {}] = await list();
    async function warnsOfDrift(outline: string): Promise<boolean> {
      const path = `PUT /pillars/${pid}/outline?propose=true`;
      const { id } = await sendOk(admin, path, { outline }, IF_MATCH_ANY);
      return JSON.stringify(await sendOk(admin, `GET /proposals/${id}/effects`)).includes('causes drift');
    }
    assert.equal(await warnsOfDrift('b'), true);
    assert.deepEqual((await send('apply', records)).kept, [{ scope: 'collection other', name: 'host' }]);
    assert.equal(await warnsOfDrift('c'), false);
  });

  test('is judged by its history if the last apply recorded no list', async () => {
    const { records, send, file, list } = await createRepository('history');
    const renamed = { ...file, name: 'colonnade_secret/old' };
    await send('apply', [...records, file, renamed]);
    await send('apply', [...records, file, renamed]);
    const { pid } = (await list()).find(({ name }) => name === renamed.name) ?? {};
    await sendOk(admin, `POST /pillars/${pid}/rename`, { name: 'colonnade_secret/new' }, IF_MATCH_ANY);
    {
      using database = new DatabaseSync(teams.world.storePath, { timeout: 10_000 });
      database.exec("UPDATE repositories SET hidden_pids = NULL WHERE id = 'history'");
    }
    assert.equal((await send('apply', records, DROP)).status, 200);
    assert.deepEqual(
      (await list()).map(({ name }) => name),
      ['colonnade_secret/new'],
    );
  });

  test('is named in a proposal to those who may read it, and the proposal records its own', async () => {
    await addCollection('both', 'linux');
    await addCollection('both-own', 'web');
    const owns = ['both', 'both-own'].map((id) => ({ kind: 'collection', id }));
    await sendOk(admin, 'POST /repositories', { id: 'both', owns });
    const { records, send } = await pull(admin, 'both');
    for (const { id } of owns)
      await sendOk(admin, 'POST /pillars', {
        tgt_type: 'collection',
        collection_id: id,
        name: `${NAME}/${id}`,
        value: 'x',
      });
    const form = { '!generate': { type: 'password' } };
    const file = { kind: 'pillar', scope: owns[1], name: NAME, hidden: true, form };
    const { id } = await send('apply?propose=true', [...records, file]);
    const readNotes = async (user: ApiUser) =>
      String((await sendOk(user, `GET /proposals/${id}/effects`)).notes);
    assert.match(await readNotes(admin), /omit 2 hidden pillars/u);
    assert.match(await readNotes(web), /omit 1 hidden pillar, [^:]*: \S+ in collection both-own\. /u);
    await sendOk(admin, `POST /proposals/${id}/apply`);
    assert.deepEqual((await send('plan', records, DROP)).counts, { created: 0, updated: 0, deleted: 1 });
  });
});
