// A team sees a merge only if it may read every scope in it. The estate is as `move_secrets` leaves it.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { MERGE_OPTIONS_PILLAR } from '@colonnade/contracts';
import { runAsOnTerminal } from '@colonnade/test-support/cli/in-process';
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
import {
  moveSecrets,
  startMerger,
  startTeamsWorld,
  type TeamsWorld,
} from '@colonnade/test-support/pillar-api/teams';

const LOOKUP = 'colonnade_secret/db/password';
/** Matches every name and value that only the database team may read. */
const FOREIGN = /dbonly|db-1\b|db\/password|api_key/u;

export function defineTeamMergeTests(prepareEnv?: () => Promise<Record<string, string>>): void {
  const resources = new AsyncDisposableStack();
  let teams: TeamsWorld;
  let admin: ApiUser;
  let web: ApiUser;

  const inCollection = (collection_id: string) => ({ tgt_type: 'collection', collection_id });
  const write = (user: ApiUser, id: string, name: string, content: object) =>
    sendAs(user, 'POST /pillars', { ...inCollection(id), name, ...content }, { prefer: 'outcome' });
  const create = (id: string, name: string, value: unknown) =>
    sendOk(admin, 'POST /pillars', { ...inCollection(id), name, value });
  const createCollection = (id: string, parent_id: string) =>
    sendOk(admin, 'POST /collections', { id, name: id, parent_id });
  const addMinion = (id: string, collections: string[]) =>
    sendOk(admin, `PUT /masters/m1/minions/${id}`, { collections }, IF_ABSENT);
  const setCollections = (id: string, collections: string[]) =>
    sendOk(admin, `PUT /masters/m1/minions/${id}`, { collections }, IF_MATCH_ANY);
  const explain = (id: string, query = '', user = web) =>
    sendAs(user, `GET /explain?master=m1&minion_id=${id}${query}`);
  const preview = (body: object) =>
    sendAs(web, 'POST /explain/preview', { master: 'm1', minion_id: 'web-1', ...body });
  const putSchema = (user: ApiUser, id: string, body: object) =>
    sendAs(user, `PUT /schemas/${encodeURIComponent(id)}`, body, IF_ABSENT);
  const getValues = ({ keys }: JsonRow) =>
    Object.fromEntries((keys as JsonRow[]).map(({ name, value }) => [name, value]));
  const getSecretsScope = ({ scopes }: JsonRow) =>
    (scopes as string[]).find((scope) => scope.includes('m1.secrets'));
  const findKey = ({ keys }: JsonRow, name: string) => (keys as JsonRow[]).find((key) => key.name === name);
  const remove = (pid: unknown) => sendOk(admin, `DELETE /pillars/${pid}`, undefined, IF_MATCH_ANY);
  const createHidden = (target: object, name: string, outline: unknown) =>
    sendOk(admin, 'POST /pillars', { ...target, name, outline, hidden: true });
  const assertNothingForeign = (response: object) => assert.doesNotMatch(JSON.stringify(response), FOREIGN);
  const runCli = async (args: string) => {
    const env = {
      COLONNADE_URL: web.url,
      COLONNADE_TOKEN: String(web.token),
      HOME: teams.world.dir,
    };
    const { code, output } = await runAsOnTerminal(args.split(' '), { env, cwd: teams.world.dir });
    assert.equal(code, 0, output);
    return stripVTControlCharacters(output);
  };

  before(async () => {
    const env = (await prepareEnv?.()) ?? {};
    teams = resources.use(await startTeamsWorld({ env }));
    resources.use(await startMerger(teams.world, env));
    ({ admin } = teams);
    web = await teams.createMember('web');
    for (const id of ['web-own', 'web-mixed', 'web-lent']) await createCollection(id, 'web');
    await addMinion('web-1', ['web-own', 'monitoring']);
    await addMinion('web-2', ['web-own']);
    await addMinion('web-shared', ['web-mixed', 'db']);
    await addMinion('db-1', ['web-lent', 'db']);
    await create('linux', 'ntp', 'pool');
    await create('db', 'port', 'dbonly');
    for (const env of ['prod', 'stage'])
      await sendOk(admin, 'POST /pillars', {
        tgt_type: 'root',
        env,
        name: 'tier',
        value: env === 'prod' ? env : 'dbonly',
      });
    await moveSecrets(teams);
  });
  after(() => resources.disposeAsync());

  test("explain shows an own minion as an admin sees it, without the tree's secrets", async () => {
    const own = await explain('web-1', '&layers=show');
    const { lookups: _, ...full } = await explain('web-1', '&layers=show', admin);
    const keys = (full.keys as JsonRow[]).filter(({ name }) => !String(name).startsWith('colonnade_secret/'));
    assert.ok(LOOKUP in getValues(full));
    assert.deepEqual(own, { ...full, keys, withheld: { scopes: [getSecretsScope(full)], names: [] } });
    assert.equal(getValues(await explain('web-1', '&pillarenv=auto,prod')).tier, 'prod');
  });

  test('explain names what blocks a shared host or an environment, and refuses other minions alike', async () => {
    assertRefused(await explain('web-shared'), 403, /includes db, which your team may not read/u);
    assertRefused(await explain('web-1', '&pillarenv=auto,stage'), 403, /includes env:stage,/u);
    for (const id of ['db-1', 'db-absent'])
      assertRefused(await explain(id), 403, /not one of your team's minions/u);
  });

  test("explain shows a task only if all of its targets are the team's", async () => {
    await sendOk(admin, 'POST /tasks/templates', {
      id: 'deploy',
      name: 'deploy',
      schema: { type: 'object' },
    });
    const createTask = async (...ids: string[]) => {
      const minions = ids.map((minion_id) => ({ master: 'm1', minion_id }));
      const task = await sendOk(admin, 'POST /tasks', {
        tpl_id: 'deploy',
        minions,
        pillars: [{ name: 'release', value: ids.length }],
      });
      return `&pillarenv=auto,task:${task.id}`;
    };
    assert.equal(getValues(await explain('web-1', await createTask('web-1'))).release, 1);
    assertRefused(await explain('web-1', await createTask('web-1', 'db-1')), 403, /includes task:/u);
  });

  test('a scoped role gains no merge, even beside a team role', async () => {
    const scope = { role: 'editor', collections: ['web', 'db'] };
    const scoped = await createToken(admin, 'token/scoped', scope);
    assert.equal((await explain('web-1', '', scoped)).status, 403);
    assert.equal((await putSchema(scoped, 'collection:web-own:x', { required: false })).status, 403);
    const { token } = await sendOk(admin, 'POST /tokens', {
      sub: 'token/both',
      scoped_roles: [{ ...scope, name_prefixes: ['x'] }],
      team_roles: [{ role: 'viewer', team: 'web' }],
    });
    const both = { url: admin.url, token };
    assertRefused(await explain('web-shared', '', both), 403, /includes db,/u);
    assert.equal((await putSchema(both, 'collection:web-own:x', { required: false })).status, 403);
  });

  test('a scoped role gains no impact beside a team role', async () => {
    const { pid } = await create('db', 'scoped', 1);
    const { token } = await sendOk(admin, 'POST /tokens', {
      sub: 'token/mixed',
      scoped_roles: [{ role: 'viewer', collections: ['db'] }],
      team_roles: [{ role: 'viewer', team: 'web' }],
    });
    await sendOk({ url: admin.url, token }, `GET /pillars/${pid}`);
    assert.equal((await sendAs({ url: admin.url, token }, `GET /pillars/${pid}/impact`)).status, 403);
  });

  test('a past explanation is judged by the memberships of that time', async () => {
    const { clock } = await addMinion('web-past', ['db']);
    const later = await setCollections('web-past', ['linux']);
    assertRefused(await explain('web-past', `&at=${clock}`), 403, /includes db,/u);
    assert.deepEqual(getValues(await explain('web-past', `&at=${later.clock}`)), { ntp: 'pool' });
  });

  test("a reused collection ID shows nothing of its predecessor in a minion's past or changes", async () => {
    await sendOk(admin, 'POST /collections', { id: 'cache', name: 'cache' });
    const { pid } = await create('cache', 'old', 'dbonly');
    const { clock } = await addMinion('web-cache', ['cache']);
    await setCollections('web-cache', []);
    for (const path of [`pillars/${pid}`, 'collections/cache'])
      await sendOk(admin, `DELETE /${path}`, undefined, IF_MATCH_ANY);
    await createCollection('cache', 'web');
    await setCollections('web-cache', ['cache']);
    assertRefused(await explain('web-cache', `&at=${clock}`), 403, /at that time/u);
    const changes = await sendOk(web, 'GET /masters/m1/minions/web-cache/changes');
    assert.deepEqual(
      (changes.items as JsonRow[]).map(({ name }) => name),
      ['ntp'],
    );
    assertRefused(await sendAs(web, 'GET /masters/m1/minions/web-shared/changes'), 403, /includes db,/u);
  });

  test("a reused minion ID shows nothing of its predecessor's past", async () => {
    const { clock } = await addMinion('web-reused', ['monitoring']);
    await sendOk(admin, 'DELETE /masters/m1/minions/web-reused', undefined, IF_MATCH_ANY);
    const later = await addMinion('web-reused', []);
    assertRefused(await explain('web-reused', `&at=${clock}`), 403, /at that time, web-reused or/u);
    assert.equal((await explain('web-reused', `&at=${later.clock}`)).status, 200);
  });

  test('a preview may name only what the team reads', async () => {
    const set = (id: string, content: object) => ({
      changes: [{ op: 'set', ...inCollection(id), name: 'ntp', ...content }],
    });
    assert.equal(getValues(await preview(set('web', { value: 'own' }))).ntp, 'own');
    assertNothingForeign(
      await sendOk(web, 'POST /explain/preview', {
        master: 'm1',
        minion_id: 'web-new',
        collections: ['web'],
        with_rules: true,
      }),
    );
    assert.match(
      String((await preview(set('linux', { value: 'x' }))).warnings),
      /would be refused.*pillar:write/u,
    );
    for (const id of ['db', 'absent', 'm1.secrets']) {
      const bodies = [
        set(id, { value: 1 }),
        { collections: [id] },
        { moved: { collection_id: 'web-own', parent_id: id } },
      ];
      for (const body of bodies) assertRefused(await preview(body), 403, /this preview includes/u);
    }
    assertRefused(await preview(set('web', { outline: { '!ref': LOOKUP } })), 403, /secret_refs/u);
  });

  test('a preview of memberships says nothing about a rule that the team may not read', async () => {
    const previewMinions = (user: ApiUser, ids: string[], collections = ['web-own']) =>
      sendAs(user, 'POST /minions/preview', {
        minions: ids.map((minion_id) => ({ master: 'm1', minion_id, collections })),
      });
    await createCollection('db-ruled', 'db');
    const all = [
      { field: 'minion_id', op: 'eq', value: 'web-ruled' },
      { field: 'properties.grains.dbonly', op: 'absent' },
    ];
    await sendOk(admin, 'PUT /collections/db-ruled/rule', { all }, IF_MATCH_ANY);
    await sendOk(admin, 'POST /inventories', { master: 'm1', minion_id: 'web-ruled', absent_grains: [] });
    const { warnings } = await previewMinions(admin, ['web-ruled']);
    assert.match(String(warnings), /the pillar of m1\/web-ruled would fail: .*dbonly/u);

    const refusal = await previewMinions(web, ['web-2', 'web-ruled']);
    assertNothingForeign(refusal);
    assertRefused(refusal, 403, /web-ruled includes db-ruled,/u);
    assertRefused(await previewMinions(web, ['web-2', 'db-1']), 403, /not one of your team's minions/u);
    assertRefused(await previewMinions(web, ['web-2'], ['db']), 403, /this preview includes/u);
    assert.equal((await previewMinions(web, ['web-1', 'web-2'])).status, 200);
    for (const path of ['/masters/m1/minions/web-ruled/inventory', '/collections/db-ruled'])
      await sendOk(admin, `DELETE ${path}`, undefined, IF_MATCH_ANY);
  });

  test('a write counts unreadable minions as reached, whether or not a guess is right', async () => {
    const outcomes = [];
    for (const value of ['dbonly', 'wrong']) {
      const { pid, outcome } = await write(web, 'web', 'port', { value });
      const { affected, withheld, warnings } = outcome as JsonRow;
      outcomes.push({ count: (affected as JsonRow).count, withheld, warnings });
      await sendOk(web, `DELETE /pillars/${pid}`, undefined, IF_MATCH_ANY);
    }
    assert.deepEqual(outcomes[0], { count: 3, withheld: 2, warnings: [] });
    assert.deepEqual(outcomes[1], outcomes[0]);
  });

  test("a team's own lookup secret is shown as if the tree had none of that name", async () => {
    const { pid, outcome, outline, hidden } = await write(web, 'web-own', LOOKUP, { value: 'own' });
    assert.deepEqual([Object.keys(outline as object), hidden], [['!sealed'], true]);
    assert.equal(((outcome as JsonRow).affected as JsonRow).count, 2);
    const key = ((await explain('web-1')).keys as JsonRow[]).find(({ name }) => name === LOOKUP);
    assert.ok(key);
    assert.deepEqual([(key.winner as JsonRow).pid, key.overrode], [pid, []]);
    await sendOk(web, `DELETE /pillars/${pid}`, undefined, IF_MATCH_ANY);
  });

  test("a name that the tree's secrets could override is withheld, whether or not they have it", async () => {
    for (const name of [LOOKUP, 'colonnade_secret/absent']) {
      const { pid, clock } = await createHidden({ tgt_type: 'root' }, name, { '!secret': 'base' });
      for (const explanation of [
        await explain('web-1'),
        await explain('web-1', `&at=${clock}`),
        await preview({}),
      ]) {
        assert.equal(findKey(explanation, name), undefined);
        assert.deepEqual((explanation.withheld as JsonRow).names, [name]);
      }
      const { reached, withheld, overridden } = await sendOk(web, `GET /pillars/${pid}/impact`);
      assert.deepEqual([withheld, overridden], [reached, 0]);
      const output = await runCli(`explain web-1 --name ${name}`);
      assert.match(output, /Not shown: the hidden pillars of m1\.secrets/u);
      assert.doesNotMatch(output, /does not get/u);
      await remove(pid);
    }
  });

  test("a deep merge with the tree's secrets is withheld, unless the team's value replaces theirs", async () => {
    const options = await create('web-own', MERGE_OPTIONS_PILLAR, { '*': { default: 'deep' } });
    const answers = [];
    for (const name of [LOOKUP, 'colonnade_secret/absent']) {
      const mapping = await createHidden(inCollection('web-own'), name, { user: { '!secret': 'own' } });
      assert.deepEqual(((await explain('web-1')).withheld as JsonRow).names, [name]);
      await remove(mapping.pid);
      const { pid } = await createHidden(inCollection('web-own'), name, { '!secret': 'own' });
      const { winner, fields, ...key } = findKey(await explain('web-1'), name) as JsonRow;
      assert.equal((winner as JsonRow).pid, pid);
      answers.push({ ...key, name: '', from: (fields as JsonRow[]).map(({ from }) => from) });
      await remove(pid);
    }
    assert.deepEqual(answers[0], answers[1]);
    await remove(options.pid);
  });

  test("a field's origins don't say whether the tree has a secret of that name", async () => {
    const options = await create('web-own', MERGE_OPTIONS_PILLAR, { '*': { default: 'deep' } });
    for (const name of [LOOKUP, 'colonnade_secret/absent']) {
      const { pid, pillarenv } = await createHidden(inCollection('web-own'), name, { '!secret': 'own' });
      // A draft of a secret counts as a whole secret, whose merge comes from every layer.
      const changes = [{ op: 'set', tgt_type: 'root', name, is_secret: true }];
      const answer = await preview({ changes });
      assert.equal(answer.status, 200, String(answer.detail));
      const { fields } = findKey(answer, name) as JsonRow;
      assert.deepEqual(
        (fields as JsonRow[]).map(({ from }) => from),
        [['base', pillarenv]],
      );
      await remove(pid);
    }
    await remove(options.pid);
  });

  test("a team's lookup secret wins, as it is told, in a collection that comes first by rule", async () => {
    const rule = { field: 'minion_id', op: 'glob', pattern: 'web-2' };
    await createCollection('a-web', 'web');
    await sendOk(admin, 'PUT /collections/a-web/rule', rule, IF_MATCH_ANY);
    const { pid } = await write(web, 'a-web', LOOKUP, { value: 'own' });
    for (const user of [web, admin]) {
      const { winner } = findKey(await explain('web-2', '', user), LOOKUP) as JsonRow;
      assert.equal((winner as JsonRow).pid, pid);
      const { reached, overridden, withheld } = await sendOk(user, `GET /pillars/${pid}/impact`);
      assert.deepEqual([reached, overridden, withheld], [1, 0, undefined]);
    }
    await remove(pid);
    await sendOk(admin, 'DELETE /collections/a-web/rule', undefined, IF_MATCH_ANY);
    await sendOk(admin, 'DELETE /collections/a-web', undefined, IF_MATCH_ANY);
  });

  test("renaming one of the tree's secrets takes nothing from a team, and shows it nothing", async () => {
    const { pid } = await createHidden(inCollection('m1.secrets'), 'colonnade_secret/old', {
      '!secret': 'old',
    });
    await sendOk(admin, `POST /pillars/${pid}/rename`, { name: 'retired/pw' }, IF_MATCH_ANY);
    assert.equal(getValues(await explain('web-1')).ntp, 'pool');
    const { pid: plainPid, clock } = await createHidden(inCollection('m1.secrets'), 'retired/user', 'dbonly');
    const probe = { '!ref': 'retired/user' };
    const changes = [{ op: 'set', ...inCollection('web'), name: 'probe', outline: probe }];
    for (const answer of [await preview({ changes }), await preview({ changes, at: clock })]) {
      assert.equal(getValues(answer).ntp, 'pool');
      assert.deepEqual((answer.withheld as JsonRow).names, ['probe']);
      assertNothingForeign(answer);
    }
    const written = await write(web, 'web-own', 'probe', { outline: probe });
    assert.equal(written.status, 201, String(written.detail));
    const { affected, withheld } = written.outcome as JsonRow;
    assert.deepEqual([(affected as JsonRow).count, withheld], [0, 2]);
    for (const created of [written.pid, plainPid, pid]) await remove(created);
  });

  test('impact, reach, references and search leave out other teams', async () => {
    const { pid } = await create('web', 'banner', 'hello');
    await create('db', 'banner', 'dbonly');
    for (const id of ['db', 'web-own'])
      await sendOk(admin, 'POST /pillars', {
        ...inCollection(id),
        name: id === 'db' ? 'dbonly' : 'motd',
        outline: { '!ref': 'banner' },
      });
    const impact = await sendOk(web, `GET /pillars/${pid}/impact`);
    assert.deepEqual([impact.reached, impact.withheld, impact.overridden], [5, 2, 0]);
    const reach = await sendOk(web, `GET /pillars/${pid}/reach`);
    assert.deepEqual(
      (reach.items as JsonRow[]).map(({ minion_id }) => minion_id),
      ['web-1', 'web-2', 'web-cache', 'web-shared'],
    );
    const references = await sendOk(web, 'GET /references?name=banner');
    assert.deepEqual(
      (references.items as JsonRow[]).map(({ name }) => name),
      ['motd'],
    );
    assert.deepEqual(impact.used_by, references.items);
    const search = await sendOk(web, 'POST /pillars/search', {});
    assert.ok((search.items as JsonRow[]).some(({ name }) => name === 'banner'));
    assertNothingForeign([impact, reach, references, search]);
  });

  test("a refusal describes the team's own minions, and only admits that others break", async () => {
    const own = await write(web, 'web-own', 'link', { outline: { '!ref': 'missing' } });
    assertRefused(own, 409, /link for m1\/web-1, m1\/web-2/u);
    const { pid } = await create('web-lent', 'lent', 1);
    await sendOk(admin, 'POST /pillars', {
      tgt_type: 'minion',
      master: 'm1',
      minion_id: 'db-1',
      name: 'dbonly_link',
      outline: { '!ref': 'lent' },
    });
    const reference = await sendAs(web, `DELETE /pillars/${pid}`, undefined, IF_MATCH_ANY);
    assertRefused(reference, 409, /that your team may not read/u);
    await putSchema(admin, 'collection:db:size', { schema: { const: 'dbonly' } });
    const schema = await write(web, 'web-mixed', 'size', { value: 1 });
    assertRefused(schema, 422, /breaks a schema for a minion or an environment that your team may not read/u);
    const change = { op: 'set', ...inCollection('web'), name: 'size', value: 1 };
    const { warnings } = await preview({ changes: [change] });
    assert.match(String(warnings), /that your team may not read/u);
    assertNothingForeign([reference, schema, warnings]);
  });

  test('a schema needs an own collection, and every merge that it reaches', async () => {
    const body = { schema: { type: 'string' } };
    assert.equal((await putSchema(web, 'collection:web-own:ntp', body)).status, 201);
    assertRefused(
      await putSchema(web, 'collection:web-own:banner', { schema: { type: 'number' } }),
      422,
      /m1\/web-1/u,
    );
    assertRefused(await putSchema(web, 'collection:web-mixed:port', body), 403, /includes db,/u);
    assertRefused(
      await putSchema(web, 'collection:web-lent:port', body),
      403,
      /1 minion is not your team's.* an admin .*: colonnade minion list --collection web-lent$/u,
    );
    for (const id of [
      'root:ntp',
      'collection:monitoring:ntp',
      'collection:db:size',
      'collection:db:absent',
    ]) {
      assertRefused(await putSchema(web, id, body), 403, /only the schemas of its own collections/u);
      assert.equal((await sendAs(web, `DELETE /schemas/${id}`, undefined, IF_MATCH_ANY)).status, 403);
    }
    assert.equal((await sendAs(web, 'GET /schemas/collection:db:absent')).status, 403);
    await putSchema(admin, 'collection:web-mixed:ntp', body);
    assertRefused(
      await sendAs(web, 'DELETE /schemas/collection:web-mixed:ntp', undefined, IF_MATCH_ANY),
      403,
      /includes db,/u,
    );
    await sendOk(web, 'DELETE /schemas/collection:web-own:ntp', undefined, IF_MATCH_ANY);
  });

  test("a schema can't probe an environment that the team doesn't read", async () => {
    assertRefused(
      await putSchema(web, 'collection:web-own:tier', { schema: { not: { const: 'prod' } } }),
      422,
      /environment prod/u,
    );
    assert.equal(
      (await putSchema(web, 'collection:web-own:tier', { schema: { not: { const: 'dbonly' } } })).status,
      201,
    );
    await sendOk(web, 'DELETE /schemas/collection:web-own:tier', undefined, IF_MATCH_ANY);
  });

  test("a schema that is set first can't probe the merges that join it later", async () => {
    const guesses = { right: 'dbonly', wrong: 'other' };
    for (const [suffix, guess] of Object.entries(guesses)) {
      const id = `web-probe-${suffix}`;
      await sendOk(web, 'POST /collections', { id, name: id, parent_id: 'web' });
      for (const name of ['port', 'tier'])
        assert.equal(
          (await putSchema(web, `collection:${id}:${name}`, { schema: { not: { const: guess } } })).status,
          201,
        );
      // `port` is in db, and `tier` is in the environment stage.
      const moved = await preview({ moved: { collection_id: 'web-lent', parent_id: id } });
      assert.match(String(moved.warnings), /would apply to a minion that is not your team's/u);
      assert.equal((moved.warnings as unknown[]).length, 1);
      const joined = await preview({ collections: ['web-own', id] });
      assert.deepEqual([joined.status, joined.warnings], [200, undefined]);
      const join = (user: ApiUser, ...collections: string[]) =>
        sendAs(user, 'PUT /masters/m1/minions/web-shared', { collections }, IF_MATCH_ANY);
      assertRefused(await join(web, 'web-mixed', 'db', id), 403, /limit the values of db/u);

      const late = `${id}-late`;
      await sendOk(web, 'POST /collections', { id: late, name: late, parent_id: 'web' });
      await putSchema(web, `collection:${late}:copy`, { schema: { not: { const: guess } } });
      assert.equal((await join(admin, 'web-mixed', 'db', late)).status, 200);
      const copy = { ...inCollection(late), name: 'copy', outline: { '!ref': 'port' } };
      await sendOk(web, 'POST /pillars?force=true', copy);
      assert.equal((await join(web, 'web-mixed', 'db')).status, 200);
    }
    await putSchema(web, 'collection:web-probe-wrong:ntp', { schema: { type: 'number' } });
    assert.match(
      String((await preview({ collections: ['web-probe-wrong'] })).warnings),
      /refused.*m1\/web-1/u,
    );
  });

  test("a team can't reveal, refer to or probe the tree's secrets", async () => {
    const { items } = await sendOk(admin, 'POST /pillars/search', { name: LOOKUP });
    assert.equal((await sendAs(web, `POST /pillars/${(items as JsonRow[])[0]?.pid}/reveal`)).status, 403);
    for (const name of [LOOKUP, 'colonnade_secret/absent']) {
      for (const tag of ['!ref', '!secret-ref'])
        assertRefused(
          await write(web, 'web-own', 'stolen', { outline: { [tag]: name } }),
          403,
          /secret_refs/u,
        );
      assertRefused(
        await putSchema(web, `collection:web-own:${name}`, { required: true }),
        403,
        /secret_refs/u,
      );
    }
  });

  test("an admin's reference to one of the tree's secrets resolves, without showing that secret", async () => {
    await sendOk(admin, 'POST /pillars', {
      ...inCollection('web-own'),
      name: 'key',
      outline: { '!secret-ref': 'colonnade_secret/web/api_key' },
    });
    const explanation = await explain('web-1');
    const key = (explanation.keys as JsonRow[]).find(({ name }) => name === 'key');
    assert.ok(key);
    const [field] = key.fields as JsonRow[];
    assert.deepEqual([field?.is_secret, field?.fault], [true, undefined]);
    assert.deepEqual(
      Object.keys(getValues(explanation)).filter((name) => name.startsWith('colonnade_secret/')),
      [],
    );
    const added = await sendOk(web, 'POST /explain/preview', {
      master: 'm1',
      minion_id: 'web-new',
      collections: ['web-own'],
      with_rules: true,
    });
    assert.equal(added.warnings, undefined);
  });

  test('a member does all of this from the CLI', async () => {
    assert.match(await runCli('explain web-1'), /ntp\s+pool/u);
    await runCli('pillar create workers --collection web --value 2');
    assert.match(
      await runCli('pillar set workers --collection web --value 4'),
      /for 3 minions; it also reaches 2 minions with values that your team may not read/u,
    );
    assert.match(
      await runCli('pillar impact workers --collection web'),
      /withheld\s+2 with values that your team may not read/u,
    );
    assert.match(await runCli('pillar reach workers --collection web'), /web-2/u);
    assert.match(await runCli('pillar used-by banner'), /motd/u);
    assert.match(await runCli('pillar search --name workers'), /workers/u);
    assert.match(await runCli('minion changes m1 web-1'), /workers/u);
    await runCli('schema set workers --collection web-own --required');
    await runCli('schema delete workers --collection web-own --yes');
  });

  test('a cursor says nothing about the rows that a team may not read', async () => {
    const { pid } = await create('web-mixed', 'guess', 'dbonly');
    await create('web-mixed', 'control', 'webonly');
    // A page of one row is full, so its cursor would tell whether anything else matches.
    for (const value of ['dbonly', 'webonly']) {
      const { items, next_cursor } = await sendOk(web, 'POST /pillars/search', { value, limit: 1 });
      assert.deepEqual([(items as JsonRow[]).length, next_cursor], [1, null]);
    }
    await addMinion('xdb-1', ['web-mixed']);
    assert.equal((await sendOk(web, `GET /pillars/${pid}/reach?limit=1`)).next_cursor, null);
    await sendOk(admin, 'DELETE /masters/m1/minions/xdb-1', undefined, IF_MATCH_ANY);
    const first = await sendOk(web, 'POST /pillars/search', { value: 'only', limit: 1 });
    const second = await sendOk(web, 'POST /pillars/search', {
      value: 'only',
      limit: 1,
      cursor: first.next_cursor,
    });
    const names = [first, second].flatMap(({ items }) => (items as JsonRow[]).map(({ name }) => name));
    assert.deepEqual([names.sort(), second.next_cursor], [['control', 'guess'], null]);
  });

  test("a refusal names a minion's collections, but not their place in another team's tree", async () => {
    await createCollection('dbonly-parent', 'db');
    await createCollection('replicas', 'dbonly-parent');
    await createCollection('web-replicas', 'web');
    const { clock } = await addMinion('web-replica', ['web-replicas', 'replicas']);
    const refusals = [
      await explain('web-replica'),
      await explain('web-replica', `&at=${clock}`),
      await putSchema(web, 'collection:web-replicas:ntp', { required: true }),
    ];
    for (const refusal of refusals) assertRefused(refusal, 403, /includes replicas, which/u);
  });

  test("a check that times out doesn't quote another team's schema", async () => {
    await putSchema(admin, 'collection:db:slow', { schema: { pattern: '^(a+)+$|dbonly' } });
    const refusal = await write(web, 'web-mixed', 'slow', { value: `${'a'.repeat(60)}!` });
    assertRefused(refusal, 422, /schema.*that your team may not read/u);
    assertNothingForeign(refusal);
  });

  test('`MASTER.secrets` blocks a merge for as long as it has a visible pillar, also in the past', async () => {
    for (const is_secret of [false, true]) {
      // Only an import or a restore can put one there.
      const record = {
        kind: 'pillar',
        ...inCollection('m1.secrets'),
        name: 'ordinary',
        value: 'dbonly',
        is_secret,
      };
      const response = await fetch(`${admin.url}/import`, {
        method: 'POST',
        headers: { authorization: `Bearer ${admin.token}`, 'content-type': 'application/x-ndjson' },
        body: `${JSON.stringify(record)}\n`,
      });
      assert.equal(response.status, 200, await response.text());
      const full = await explain('web-1', '', admin);
      const { winner } = findKey(full, 'ordinary') as JsonRow;
      const { clock } = full;
      assertRefused(await explain('web-1'), 403, /includes m1\.secrets,/u);
      await remove((winner as JsonRow).pid);
      assert.equal((await explain('web-1')).status, 200);
      const changes = [{ op: 'set', ...inCollection('web'), name: 'probe', outline: { '!ref': 'ordinary' } }];
      const past = await preview({ at: clock, changes });
      assertNothingForeign(past);
      assertRefused(past, 403, /at that time/u);
    }
  });

  test("the checks of recipes don't describe what a team may not read", async () => {
    const createRecipes = async (id: string, outline: object) => {
      await createCollection(id, 'web');
      await sendOk(admin, 'POST /pillars', { ...inCollection(id), name: id, outline });
    };
    const findWarnings = async (collections: string[]) => String((await preview({ collections })).warnings);
    const password = { '!generate': { type: 'password', per: 'minion' } };
    for (const id of ['many-1', 'many-2'])
      await createRecipes(id, Object.fromEntries(Array.from({ length: 501 }, (_, i) => [`p${i}`, password])));
    const join = (id: string, collections: string[]) =>
      sendAs(web, `PUT /masters/m1/minions/${id}`, { collections }, IF_MATCH_ANY);
    assertRefused(await join('web-2', ['many-1', 'many-2']), 422, /m1\/web-2 would have too many recipes/u);

    const certificate = (ca: string, options = {}) => ({
      '!generate': { type: 'certificate', per: 'minion', ca, ...options },
    });
    await sendOk(admin, 'POST /authorities', { name: 'other', hosts: ['m1/other-*'] });
    await createRecipes('web-tls', certificate('other'));
    assert.match(await findWarnings(['web-tls']), /m1\/web-1 would get no pillar: web-tls/u);

    await sendOk(admin, 'POST /authorities', { name: 'mesh', hosts: ['m1/*'] });
    await createRecipes('web-mesh', certificate('mesh', { names: ['db-vault'] }));
    await createCollection('vault', 'db');
    await sendOk(admin, 'POST /pillars', {
      ...inCollection('vault'),
      name: 'tls',
      outline: certificate('mesh'),
    });
    await addMinion('db-vault', ['vault']);
    for (const name of ['lead', 'deputy']) await createToken(admin, name, 'editor');
    await sendOk(
      admin,
      'PUT /protections/dbonly',
      { collection: 'vault', approvers: ['lead', 'deputy'] },
      IF_ABSENT,
    );
    const conflict = await findWarnings(['web-mesh']);
    assert.match(conflict, /a certificate with a protected minion's name/u);
    assertNothingForeign([conflict]);
  });
}
