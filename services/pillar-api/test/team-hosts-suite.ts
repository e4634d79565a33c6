// A team manages its own hosts, collections and tasks, and can't capture another team's.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import { poll } from '@colonnade/service-kit/retry';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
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
import { tempDir } from '@colonnade/test-support/temp';

const TEAMS = {
  web: {
    collections: ['web'],
    minions: ['m1/web-*', 'm1/web-1', 'm1/www', 'm2/*-www'],
    uses: ['monitoring', 'env:prod', 'planned'],
    secret_refs: ['web/'],
  },
  db: { collections: ['db', 'db-next'], minions: ['m1/db-*'], uses: ['web-shared'], secret_refs: ['db/'] },
};

const minionPath = (id: string, master = 'm1') => `/masters/${master}/minions/${id}`;
const onMinion = (minion_id: string) => ({ tgt_type: 'minion', master: 'm1', minion_id });
const inCollection = (collection_id: string) => ({ tgt_type: 'collection', collection_id });
const addMinion = (user: ApiUser, id: string, ...collections: string[]) =>
  sendAs(user, `PUT ${minionPath(id)}`, { collections }, IF_ABSENT);
const setCollections = (user: ApiUser, id: string, ...collections: string[]) =>
  sendAs(user, `PUT ${minionPath(id)}`, { collections }, IF_MATCH_ANY);
const rename = (user: ApiUser, id: string, newId: string) =>
  sendAs(user, `POST ${minionPath(id)}/move`, { id: newId }, IF_MATCH_ANY);
const addCollection = (user: ApiUser, id: string, parent_id?: string) =>
  sendAs(user, 'POST /collections', { id, name: id, ...(parent_id && { parent_id }) });
const remove = (user: ApiUser, path: string) => sendAs(user, `DELETE ${path}`, undefined, IF_MATCH_ANY);
const list = async (user: ApiUser, path: string) => (await sendOk(user, `GET ${path}`)).items as JsonRow[];
const addSecret = (user: ApiUser, target: object, name = 'password') =>
  sendOk(user, 'POST /pillars', { ...target, name, value: 'hunter2', is_secret: true });
const addTask = (user: ApiUser, targets: object) =>
  sendAs(user, 'POST /tasks', {
    tpl_id: 'deploy',
    pillars: [{ name: 'key', value: 'task-key', is_secret: true }],
    ...targets,
  });
const forMinions = (...ids: string[]) => ({ minions: ids.map((minion_id) => ({ master: 'm1', minion_id })) });

async function ok(request: ReturnType<typeof sendAs>) {
  const response = await request;
  assert.ok(response.status < 300, JSON.stringify(response));
  return response;
}

export function defineTeamHostTests(prepareEnv?: () => Promise<Record<string, string>>): void {
  let teams: TeamsWorld;
  let admin: ApiUser;
  let web: ApiUser;

  before(async () => {
    teams = await startTeamsWorld({ env: await prepareEnv?.(), signIn: { teams: TEAMS } });
    ({ admin } = teams);
    web = await teams.createMember('web');
    await moveSecrets(teams);
    for (const id of ['m2', 'm3']) await sendOk(admin, 'POST /masters', { id });
    await sendOk(admin, 'POST /tasks/templates', { id: 'deploy', name: 'Deploy', schema: true });
    await ok(addMinion(admin, 'db-s1', 'db'));
    await ok(addMinion(admin, 'web-1', 'web'));
    await ok(addCollection(admin, 'db-stage', 'db'));
    const rule = {
      any: [
        { field: 'minion_id', op: 'eq', value: 'web-caught' },
        { field: 'hostname', op: 'eq', value: 'postgres' },
      ],
    };
    await sendOk(admin, 'PUT /collections/db-stage/rule', rule, IF_MATCH_ANY);
  });
  after(() => teams[Symbol.asyncDispose]());

  const sendInventory = (user: ApiUser, minion_id: string, hostname = minion_id) =>
    sendAs(user, 'POST /inventories', { master: 'm1', minion_id, hostname, os: { name: 'Debian' } });
  async function createMixedToken(roles: object): Promise<ApiUser> {
    const { token } = await sendOk(admin, 'POST /tokens', { sub: 'mixed', ...roles });
    return { url: admin.url, token };
  }

  test('a member adds, lists, overrides on, renames and deletes a host, and runs a task, with the CLI', async () => {
    await using folder = await tempDir('team-hosts');
    const env = { COLONNADE_URL: web.url, COLONNADE_TOKEN: String(web.token), HOME: folder.path };
    const run = async (command: string) => {
      const { code, stdout, stderr } = await runInProcess(command.split(' '), { env, cwd: folder.path });
      assert.equal(code, 0, `${command}: ${stderr}`);
      return stdout;
    };
    await run('minion set m1 web-cli --collection web');
    await run('minion add m1 web-c* --collection monitoring');
    await run('minion add m1 web-copy --like web-cli');
    await ok(sendInventory(admin, 'web-cli'));
    await run('pillar create port --value 80 --minion web-cli');
    await run('pillar set port --value 8080 --minion web-cli');
    assert.doesNotMatch(await run('minion list'), /db-s1/u);
    assert.match(await run('minion get m1 web-cli'), /monitoring/u);
    assert.match(await run('minion history m1 web-cli'), /monitoring/u);
    assert.match(await run('master list'), /m1/u);
    await run('task create deploy --minion web-cli');
    await run('minion rename m1 web-cli web-renamed --yes');
    await sendOk(web, `GET ${minionPath('web-renamed')}/inventory`);
    assert.match(await run('history port --minion web-renamed'), /\b80\b/u);
    await run('pillar undo port --minion web-renamed --yes');
    assert.match(await run('pillar get port --minion web-renamed --value-only'), /^80\s*$/u);
    await run('pillar delete port --minion web-renamed --yes');
    for (const id of ['web-renamed', 'web-copy']) await run(`minion delete m1 ${id} --yes`);
  });

  test("a team can't override on another team's host, or replace its secret", async () => {
    const { pid } = await addSecret(admin, onMinion('db-s1'));
    for (const id of ['db-s1', 'db-absent'])
      assert.equal(
        (await sendAs(web, 'POST /pillars', { ...onMinion(id), name: 'a', value: 1 })).status,
        403,
      );
    assert.equal(
      (await sendAs(web, `POST /pillars/${pid}/replace`, { value: 'x' }, IF_MATCH_ANY)).status,
      403,
    );
  });

  test("a team can't tell which environments the masters list by moving a pillar there", async () => {
    await sendOk(admin, 'POST /masters', { id: 'm4', envs: ['db-lab'] });
    const { pid } = await sendOk(web, 'POST /pillars', { ...inCollection('web'), name: 'probe', value: 1 });
    for (const env of ['db-lab', 'absent']) {
      const response = await sendAs(
        web,
        `POST /pillars/${pid}/move`,
        { tgt_type: 'root', env },
        IF_MATCH_ANY,
      );
      assert.equal(response.status, 403, env);
    }
  });

  test("a team can't delete another team's host, or tell whether it exists", async () => {
    for (const path of [minionPath('db-s1'), minionPath('db-absent'), minionPath('web-1', 'm9')]) {
      assert.equal((await remove(web, path)).status, 403, path);
      for (const suffix of ['', '/inventory', '/history'])
        assert.equal((await sendAs(web, `GET ${path}${suffix}`)).status, 403, path + suffix);
    }
  });

  test("a team can't catch another team's host, or take its name", async () => {
    assert.equal((await setCollections(web, 'db-s1', 'db', 'web')).status, 403);
    assert.equal((await rename(web, 'db-s1', 'web-stolen')).status, 403);
    for (const id of ['db-s1', 'db-new']) assert.equal((await rename(web, 'web-1', id)).status, 403);
  });

  test("a team can't send inventories or set rules", async () => {
    assert.equal((await sendInventory(web, 'web-1', 'postgres')).status, 403);
    const rule = { field: 'master', op: 'eq', value: 'm1' };
    assert.equal((await sendAs(web, 'PUT /collections/web/rule', rule, IF_MATCH_ANY)).status, 403);
    await ok(addCollection(web, 'web-ruled', 'web'));
    await sendOk(admin, 'PUT /collections/web-ruled/rule', { ...rule, value: 'm3' }, IF_MATCH_ANY);
    assertRefused(await remove(web, '/collections/web-ruled'), 403, /has a rule/u);
  });

  test('joining or leaving needs an owned or used collection, even through a rule or a deletion', async () => {
    for (const id of ['db', 'linux', 'm1.secrets'])
      assert.equal((await setCollections(web, 'web-1', 'web', id)).status, 403, id);
    assertRefused(await addMinion(web, 'web-caught', 'web'), 403, /db-stage/u);
    assertRefused(await rename(web, 'web-1', 'web-caught'), 403, /db-stage/u);
    await ok(sendInventory(admin, 'web-pending', 'postgres'));
    assertRefused(await addMinion(web, 'web-pending'), 403, /db-stage/u);

    await ok(addMinion(admin, 'web-shared', 'web', 'db'));
    await ok(setCollections(web, 'web-shared', 'db', 'web', 'monitoring'));
    assert.equal((await setCollections(web, 'web-shared', 'web')).status, 403);
    assertRefused(await remove(web, minionPath('web-shared')), 403, /collection db/u);
    const editor = await createToken(admin, 'hosts', { role: 'editor', tgt_types: ['minion'] });
    await ok(remove(editor, minionPath('web-shared')));
    await ok(addMinion(editor, 'web-caught'));
  });

  test("one team's `uses` and `secret_refs` don't serve another team or a scope", async () => {
    const both = await createMixedToken({
      team_roles: [
        { role: 'editor', team: 'web' },
        { role: 'editor', team: 'db' },
        { role: 'secret-reader', team: 'db' },
      ],
    });
    assert.equal((await setCollections(both, 'db-s1', 'db', 'monitoring')).status, 403);
    const reference = { name: 'stolen', outline: { '!secret-ref': 'db/password' } };
    assert.equal((await sendAs(both, 'POST /pillars', { ...inCollection('web'), ...reference })).status, 403);
    const withScope = await createMixedToken({
      team_roles: [{ role: 'editor', team: 'web' }],
      scoped_roles: [{ role: 'editor', tgt_types: ['minion'] }],
    });
    for (const id of ['monitoring', 'web'])
      assert.equal((await setCollections(withScope, 'db-s1', 'db', id)).status, 403, id);
  });

  test("a team can't create, move or delete a collection that anything else names", async () => {
    await ok(addCollection(web, 'web-a', 'web'));
    await ok(addCollection(web, 'web-b', 'web'));
    const move = (id: string, parent_id: string | null) =>
      sendAs(web, `PATCH /collections/${id}`, { parent_id }, IF_MATCH_ANY);
    await ok(move('web-b', 'web-a'));
    for (const parent of ['db', 'monitoring', null]) assert.equal((await move('web-b', parent)).status, 403);
    await createToken(admin, 'bot', { role: 'editor', collections: ['bot-cache'] });
    await ok(addCollection(admin, 'site'));
    await sendOk(admin, 'POST /repositories', { id: 'site', owns: [{ kind: 'collection', id: 'site' }] });
    await ok(remove(admin, '/collections/site'));
    for (const id of ['db-next', 'planned', 'web-shared', 'bot-cache', 'site', 'm2.secrets', 'm1.00-stops'])
      assertRefused(await addCollection(web, id, 'web'), 403, /an admin/u);
    await ok(addCollection(admin, 'web-shared', 'web-b'));
    for (const id of ['web-shared', 'web-b']) assertRefused(await move(id, 'web'), 403, /an admin/u);
    for (const id of ['web-shared', 'web'])
      assertRefused(await remove(web, `/collections/${id}`), 403, /an admin/u);
    await sendOk(web, 'PATCH /collections/web', { name: 'Web' }, IF_MATCH_ANY);
  });

  test('a team reveals its own secrets, but no inherited ones', async () => {
    const reveal = async (target: object) =>
      (await sendAs(web, `POST /pillars/${(await addSecret(admin, target, 'token')).pid}/reveal`)).status;
    const targets = [
      { tgt_type: 'root' },
      ...['linux', 'monitoring', 'web'].map(inCollection),
      onMinion('web-1'),
    ];
    const statuses: number[] = [];
    for (const target of targets) statuses.push(await reveal(target));
    assert.deepEqual(statuses, [403, 403, 403, 200, 200]);
  });

  test("a generated value needs its recipe's scope to be revealed, and its minion to be rotated", async () => {
    await ok(addCollection(web, 'web-keys', 'web'));
    await ok(addMinion(web, 'web-keyed', 'web-keys', 'monitoring'));
    await ok(addMinion(admin, 'db-keyed', 'web-keys'));
    const outline = { '!generate': { type: 'password', per: 'minion' } };
    const own = await sendOk(web, 'POST /pillars', { ...inCollection('web-keys'), name: 'own', outline });
    await sendOk(admin, 'POST /pillars', { ...inCollection('monitoring'), name: 'agent', outline });
    const readValues = async () =>
      (await sendOk(web, 'POST /pillars/list', { master: 'm1', minion_id: 'web-keyed' })).items as JsonRow[];
    await poll({ timeoutMs: 30_000, pause: 100 }, async () => (await readValues()).length === 2);
    const statuses: number[] = [];
    for (const { pid } of await readValues())
      statuses.push((await sendAs(web, `POST /pillars/${pid}/reveal`)).status);
    assert.deepEqual(statuses.sort(), [200, 403]);
    const rotate = (minion: string) => sendAs(web, `POST /pillars/${own.pid}/rotate`, { minion });
    await ok(rotate('m1/web-keyed'));
    for (const id of ['db-keyed', 'db-absent']) assert.equal((await rotate(`m1/${id}`)).status, 403);
    await ok(rename(web, 'web-keyed', 'web-rekeyed'));
    await ok(remove(web, minionPath('web-rekeyed')));
  });

  test('a secret reference needs secret-reader, and every name in its chain within `secret_refs`', async () => {
    const refer = (user: ApiUser, target: object, name: string, to: string) =>
      sendAs(user, 'POST /pillars?force=true', {
        ...target,
        name,
        hidden: true,
        outline: { '!secret-ref': to },
      });
    const own = inCollection('web');
    await addSecret(web, own, 'web/key');
    await ok(refer(web, own, 'direct', 'web/key'));
    assert.equal((await refer(await teams.createMember('web', ['editor']), own, 'a', 'web/key')).status, 403);
    await addSecret(web, own, 'shared/db');
    for (const name of ['shared/db', 'colonnade_secret/db/password'])
      assertRefused(await refer(web, own, 'a', name), 403, /secret_refs/u);
    await ok(refer(admin, { tgt_type: 'root' }, 'web/alias', 'shared/db'));
    assertRefused(await refer(web, own, 'a', 'web/alias'), 403, /shared\/db/u);

    await ok(addCollection(admin, 'db-links', 'db'));
    await ok(refer(admin, inCollection('db-links'), 'web/key', 'db/private'));
    await ok(refer(web, own, 'unaffected', 'web/key'));
    await ok(addMinion(admin, 'web-linked', 'db-links'));
    const refusal = await refer(web, own, 'a', 'web/key');
    assert.equal(refusal.status, 403);
    assert.doesNotMatch(String(refusal.detail), /db\/private/u);
  });

  test("a team sees a minion's history only since its last deletion", async () => {
    await ok(addMinion(admin, 'web-old', 'db'));
    const old = await addSecret(admin, onMinion('web-old'));
    await ok(remove(admin, `/pillars/${old.pid}`));
    await ok(remove(admin, minionPath('web-old')));
    assert.equal((await sendAs(web, `GET ${minionPath('web-old')}/history`)).status, 404);
    await ok(addMinion(web, 'web-old', 'web'));
    const history = await list(web, `${minionPath('web-old')}/history`);
    assert.deepEqual(
      history.map(({ collections }) => collections),
      [['web']],
    );
    const own = await addSecret(web, onMinion('web-old'), 'own');
    await ok(remove(web, `/pillars/${own.pid}`));
    const pids = (await list(web, '/history/deleted')).map(({ pid }) => pid);
    assert.deepEqual([pids.includes(own.pid), pids.includes(old.pid)], [true, false]);
    const restore = (user: ApiUser, { pid, clock }: JsonRow) =>
      sendAs(user, `POST /pillars/${pid}/restore`, { tick: clock }, IF_ABSENT);
    const viewer = await createMixedToken({
      roles: ['viewer'],
      team_roles: [{ role: 'editor', team: 'web' }],
    });
    for (const user of [web, viewer]) assert.equal((await restore(user, old)).status, 403);
    await ok(restore(web, own));
    await ok(restore(admin, old));
    assert.equal((await sendAs(web, `GET /pillars/${old.pid}/versions/${old.clock}`)).status, 403);
  });

  test("reusing a collection's ID gives a team neither its history nor its tasks", async () => {
    const db = await teams.createMember('db');
    for (const id of ['cache', 'queue']) await ok(addCollection(db, id, 'db'));
    const secret = await addSecret(db, inCollection('cache'));
    const task = await ok(addTask(db, { collections: ['queue'] }));
    for (const path of [`/pillars/${secret.pid}`, '/collections/cache', '/collections/queue'])
      await ok(remove(db, path));
    await ok(addCollection(web, 'cache', 'web'));
    assertRefused(await addCollection(web, 'queue', 'web'), 403, /an admin/u);
    await ok(addCollection(admin, 'queue', 'web'));
    for (const path of [`/pillars/${secret.pid}/diff`, `/tasks/${task.id}`]) {
      assert.equal((await sendAs(web, `GET ${path}`)).status, 403, path);
      await sendOk(db, `GET ${path}`);
    }
    const restore = `POST /pillars/${secret.pid}/restore`;
    assert.equal((await sendAs(web, restore, { tick: secret.clock }, IF_ABSENT)).status, 403);
  });

  test('a team can restore the secrets of its own top collection after an admin recreates it', async () => {
    const db = await teams.createMember('db');
    await ok(addCollection(admin, 'db-next', 'linux'));
    const { pid, clock } = await addSecret(db, inCollection('db-next'));
    for (const path of [`/pillars/${pid}`, '/collections/db-next']) await ok(remove(admin, path));
    await ok(addCollection(admin, 'db-next', 'linux'));
    await sendOk(db, `POST /pillars/${pid}/restore`, { tick: clock }, IF_ABSENT);
  });

  test("a team runs tasks on its own hosts, and not on another team's", async () => {
    await ok(addCollection(web, 'web-tasks', 'web'));
    await ok(addMinion(web, 'web-task', 'web-tasks'));
    const task = await ok(addTask(web, { collections: ['web-tasks'], ...forMinions('web-1') }));
    assert.equal(task.identity, null);
    const [{ pid } = {}] = (await sendOk(web, `GET /tasks/${task.id}`)).pillars as JsonRow[];
    assert.equal((await sendOk(web, `POST /pillars/${pid}/reveal`)).value, 'task-key');
    assert.equal((await list(web, `/pillars/for-target?tgt_type=task&tgt_id=${task.id}`)).length, 1);
    await sendOk(web, `GET /pillars/${pid}/versions`);
    await sendOk(web, 'GET /tasks/template/deploy/with-defaults');

    await ok(addCollection(web, 'web-tasks-lent', 'web-tasks'));
    await ok(addMinion(admin, 'db-task', 'web-tasks-lent'));
    assertRefused(
      await addTask(web, { collections: ['web-tasks'] }),
      403,
      /an admin .*: colonnade minion list --collection web-tasks-lent$/u,
    );
    await ok(setCollections(admin, 'db-task', 'web-tasks'));
    const refused = [['db'], ['monitoring'], ['web-tasks']].map((collections) => ({ collections }));
    for (const targets of [...refused, forMinions('web-1', 'db-s1'), forMinions('db-absent')])
      assert.equal((await addTask(web, targets)).status, 403, JSON.stringify(targets));
    const foreign = await ok(addTask(admin, forMinions('web-1', 'db-s1')));
    const ids = (await list(web, '/tasks')).map(({ id }) => id);
    assert.deepEqual([ids.includes(task.id), ids.includes(foreign.id)], [true, false]);
    const finish = ({ id }: JsonRow) => sendAs(web, `POST /tasks/${id}/state`, { state: 'succeeded' });
    assert.equal((await finish(foreign)).status, 403);
    await ok(finish(task));
    await ok(remove(web, `/tasks/${task.id}`));
  });

  test('a task for a host that has since been deleted stays with its creator', async () => {
    await ok(addMinion(web, 'web-gone'));
    const own = await ok(addTask(web, forMinions('web-gone')));
    const older = await ok(addTask(admin, forMinions('web-gone')));
    await sendOk(web, `GET /tasks/${older.id}`);
    await ok(remove(web, minionPath('web-gone')));
    await ok(addMinion(web, 'web-gone'));
    await sendOk(web, `GET /tasks/${own.id}`);
    assert.equal((await sendAs(web, `GET /tasks/${older.id}`)).status, 403);
  });

  test("a team's pages and cursors contain only its own hosts and masters", async () => {
    for (const id of ['a-db', 'b-www', 'c-db', 'd-www', 'e-db']) {
      await sendOk(admin, `PUT ${minionPath(id, 'm2')}`, { collections: ['monitoring'] }, IF_ABSENT);
      await sendOk(admin, 'POST /inventories', {
        master: 'm2',
        minion_id: id,
        hostname: id,
        os: { name: 'x' },
      });
    }
    for (const id of ['wiki', 'www', 'www2']) await ok(addMinion(admin, id));
    const toKey = ({ master, id, minion_id }: JsonRow) => `${master}/${id ?? minion_id}`;
    for (const path of ['/minions?', '/minions?collection=monitoring&', '/inventories?']) {
      const keys: string[] = [];
      for (let cursor: unknown = ''; cursor !== null;) {
        const page = await sendOk(web, `GET ${path}limit=1${cursor && `&cursor=${cursor}`}`);
        assert.equal((page.items as JsonRow[]).length, 1, path);
        keys.push(...(page.items as JsonRow[]).map(toKey));
        cursor = page.next_cursor;
      }
      const all = (await list(admin, `${path}limit=500`)).map(toKey);
      assert.deepEqual(
        keys,
        all.filter((key) => /^m1\/(?:web-|www$)|^m2\/.*-www$/u.test(key)),
      );
    }
    const masters = await list(web, '/masters');
    assert.deepEqual(
      masters.map(({ id, token_ids }) => [id, token_ids]),
      [
        ['m1', []],
        ['m2', []],
      ],
    );
    assert.equal((await sendOk(web, 'GET /masters/m1')).credentials, undefined);
    assert.equal((await sendAs(web, 'GET /masters/m3')).status, 403);
  });

  test("the live feed names only a team's own hosts and tasks", async () => {
    const read = async (headers = {}) => {
      const authorization = `Bearer ${web.token}`;
      return (await fetch(`${web.url}/changes?once=true`, { headers: { authorization, ...headers } })).text();
    };
    const since = /^id: (.+)$/mu.exec(await read())?.[1];
    for (const id of ['web-live', 'db-live']) await ok(addMinion(admin, id));
    const own = await ok(addTask(admin, forMinions('web-live')));
    await ok(addTask(admin, forMinions('db-live')));
    const { changed } = JSON.parse(
      /^data: (.*"changed".*)$/mu.exec(await read({ 'last-event-id': since }))?.[1] ?? '',
    );
    assert.deepEqual(changed.sort(), ['minion:m1/web-live', `scope:task:${own.id}`, `task:${own.id}`]);
  });

  describe('a change that would break the tree, where protections and schemas make the checks simulate it', () => {
    before(async () => {
      await ok(addCollection(web, 'web-top', 'web'));
      await ok(addCollection(web, 'web-leaf', 'web-top'));
      await ok(addMinion(web, 'web-tree', 'web-top', 'web-leaf'));
      for (let level = 3; level <= LIMITS.collectionDepth; level += 1)
        await ok(addCollection(web, `web-${level}`, level === 3 ? 'web' : `web-${level - 1}`));
      await sendOk(web, 'POST /pillars', { ...inCollection('web'), name: 'size', value: 1, hidden: true });
      await sendOk(admin, 'PUT /schemas/root:size', { schema: { type: 'number' } }, IF_ABSENT);
      for (const sub of ['ann', 'bob']) await sendOk(admin, 'POST /tokens', { sub, roles: ['viewer'] });
      await ok(addCollection(admin, 'pci'));
      await sendOk(
        admin,
        'PUT /protections/pci',
        { collection: 'pci', approvers: ['ann', 'bob'] },
        IF_ABSENT,
      );
    });
    const deepest = `web-${LIMITS.collectionDepth}`;
    const cases: [string, object | undefined, RegExp][] = [
      ['POST /collections', { id: 'web-top', name: 'a', parent_id: 'web-top' }, /already exists/u],
      ['POST /collections', { id: 'web-top', name: 'a', parent_id: 'web-leaf' }, /already exists/u],
      ['POST /collections', { id: 'web-deep', name: 'a', parent_id: deepest }, /^parent_id: .* deeper than/u],
      ['PATCH /collections/web-top', { parent_id: 'web-top' }, /^parent_id: .* below itself/u],
      ['PATCH /collections/web-top', { parent_id: 'web-leaf' }, /^parent_id: .* below itself/u],
      ['PATCH /collections/web-top', { parent_id: deepest }, /^parent_id: .* deeper than/u],
      ['DELETE /collections/web-top', undefined, /has children: GET/u],
      ['DELETE /collections/web-leaf', undefined, /has members: GET/u],
    ];
    for (const [route, body, detail] of cases)
      test(`${route} ${JSON.stringify(body ?? {})} gets the store's refusal`, async () => {
        const headers = route.startsWith('POST') ? {} : IF_MATCH_ANY;
        for (const user of [web, admin])
          for (const query of ['', '?propose=true'])
            assertRefused(await sendAs(user, route + query, body, headers), 409, detail);
      });

    test("an import with a cycle gets the store's refusal", async () => {
      const response = await fetch(`${admin.url}/import`, {
        method: 'POST',
        headers: { authorization: `Bearer ${admin.token}`, 'content-type': 'application/x-ndjson' },
        body: `${JSON.stringify({ kind: 'collection', id: 'web-top', name: 'a', parent_id: 'web-leaf' })}\n`,
      });
      assert.match(`${response.status} ${await response.text()}`, /^409 .* below itself/u);
    });

    test("a move below a missing parent gets the store's refusal", async () => {
      const response = await sendAs(
        admin,
        'PATCH /collections/web-top',
        { parent_id: 'absent' },
        IF_MATCH_ANY,
      );
      assertRefused(response, 422, /no such parent/u);
    });
  });
}
