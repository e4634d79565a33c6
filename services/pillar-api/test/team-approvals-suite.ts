// Teams review their own changes, and learn nothing about each other's.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import {
  type ApiUser,
  acknowledge,
  apply,
  approve,
  assertRefused,
  createToken,
  IF_ABSENT,
  IF_MATCH_ANY,
  type JsonRow,
  propose,
  sendAs,
  sendOk,
  writePillar,
} from '@colonnade/test-support/pillar-api/review-requests';
import {
  moveSecrets,
  SAMPLE_TEAMS,
  startTeamsWorld,
  type TeamsWorld,
} from '@colonnade/test-support/pillar-api/teams';

const FOREIGN = /db-prod|(?<![\da-f])db-1|db-value|dblead|colonnade_secret/u;
const IN_SECRETS = { tgt_type: 'collection', collection_id: 'm1.secrets' };

export function defineTeamApprovalTests(prepareEnv?: () => Promise<Record<string, string>>): void {
  let teams: TeamsWorld;
  let admin: ApiUser;
  let dev: ApiUser;
  let lead: ApiUser;
  let dbDev: ApiUser;
  let dbLead: ApiUser;
  /** Reads the whole estate. */
  let boss: ApiUser;
  /** Has a role with a scope instead of a team. */
  let scoped: ApiUser;

  const putMinion = (user: ApiUser, id: string, collections: string[], query = '') =>
    sendOk(user, `PUT /masters/m1/minions/${id}${query}`, { collections }, IF_ABSENT);
  const listIds = async (user: ApiUser, route: string) =>
    ((await sendOk(user, `GET ${route}`)).items as JsonRow[]).map(({ id }) => id);
  const readPlan = (user: ApiUser, id: unknown) => sendOk(user, `GET /proposals/${id}/effects`);
  const run = ({ url, token }: ApiUser, line: string) =>
    runInProcess(line.split(' '), {
      cwd: teams.world.dir,
      env: {
        PATH: process.env.PATH,
        HOME: teams.world.dir,
        COLONNADE_URL: url,
        COLONNADE_TOKEN: String(token),
      },
    });
  const git = (line: string) =>
    execFileSync('git', `-c user.name=Test -c user.email=test@example.com ${line}`.split(' '), {
      cwd: path.join(teams.world.dir, 'files'),
    });
  async function proposeFiles(user: ApiUser): Promise<unknown> {
    git('add .');
    git('commit --quiet --message Change');
    const { code, stdout, stderr } = await run(user, 'apply files --json');
    assert.equal(code, 9, stdout + stderr);
    return JSON.parse(stdout).id;
  }
  const createUrgently = (pillar: object) => sendOk(admin, 'POST /pillars?emergency=true', pillar);
  const deleteUrgently = (pid: unknown) =>
    sendOk(admin, `DELETE /pillars/${pid}?emergency=true`, undefined, IF_MATCH_ANY);
  const proposeInBase = async (name: string) =>
    (await sendOk(admin, 'POST /pillars?propose=true', { tgt_type: 'root', name, value: 1 })).id;

  before(async () => {
    const web = { ...SAMPLE_TEAMS.web, minions: ['m1/web-*', 'far/web-*'] };
    teams = await startTeamsWorld({ env: await prepareEnv?.(), signIn: { teams: { ...SAMPLE_TEAMS, web } } });
    ({ admin } = teams);
    for (const [id, parent_id] of [
      ['web-prod', 'web'],
      ['web-shared', 'web'],
      ['db-prod', 'db'],
    ])
      await sendOk(admin, 'POST /collections', { id, name: id, parent_id });
    await moveSecrets(teams);
    await putMinion(admin, 'web-1', ['web-prod']);
    await putMinion(admin, 'web-2', ['web-shared', 'db']);
    await putMinion(admin, 'db-1', ['db-prod']);
    await writePillar(admin, 'db', '', { name: 'port', value: 'db-value' });
    dev = await teams.createMember('web', undefined, 'dev');
    lead = await teams.createMember('web', ['viewer'], 'lead');
    dbDev = await teams.createMember('db', undefined, 'dbdev');
    dbLead = await teams.createMember('db', ['viewer'], 'dblead');
    boss = await createToken(admin, 'boss', 'viewer');
    scoped = await createToken(admin, 'scoped', { role: 'editor', collections: ['web'] });
    const protect = (id: string, body: object) =>
      sendOk(admin, `PUT /protections/${id}`, { collection: id, ...body }, IF_ABSENT);
    await protect('web-prod', { approvers: ['lead', 'dev', 'scoped'], on_call: ['dev'] });
    await protect('web-shared', { approvers: ['lead', 'boss'] });
    await protect('db-prod', { approvers: ['dblead', 'boss'] });
  });
  after(() => teams[Symbol.asyncDispose]());

  test('a second member reviews and applies a change from the CLI', async () => {
    const id = await propose(dev, 'web-prod');
    assert.ok((await listIds(lead, '/proposals')).includes(id));
    assertRefused(await approve(dev, id), 403, /you are its author/u);
    const { code, stdout, stderr } = await run(lead, `proposal approve ${id} --apply --yes`);
    assert.equal(code, 0, stderr);
    assert.match(stdout, /m1\/web-1/u);
    const { state, written } = await sendOk(lead, `GET /proposals/${id}`);
    assert.equal(state, 'applied');
    assert.equal((written as { changes: JsonRow[] }).changes[0]?.after, 1);
  });

  test("a team neither sees another team's proposal nor learns that it exists", async () => {
    const id = await propose(dbDev, 'db-prod');
    assert.ok((await listIds(dbLead, '/proposals')).includes(id));
    assert.ok(!(await listIds(lead, '/proposals')).includes(id));
    const { detail } = await sendAs(lead, 'GET /proposals/000000000000');
    for (const request of ['GET ID', 'GET ID/effects', 'POST ID/apply', 'POST ID/close']) {
      const refusal = await sendAs(lead, request.replace('ID', `/proposals/${id}`));
      assert.deepEqual([refusal.status, refusal.detail], [404, detail]);
    }
    assert.equal(((await sendOk(dbLead, `POST /proposals/${id}/close`)).ended as JsonRow).how, 'rejected');
  });

  test('a scoped role gains nothing', async () => {
    assert.equal((await sendAs(scoped, `GET /proposals/${await propose(dev, 'web-prod')}`)).status, 404);
    assert.deepEqual(await listIds(scoped, '/protections'), ['db-prod', 'web-prod', 'web-shared']);
  });

  test('a team sees only the protections that concern it', async () => {
    assert.deepEqual(await listIds(lead, '/protections'), ['web-prod', 'web-shared']);
    // A web host is in `db` too, so this one can hold the database team's changes.
    assert.deepEqual(await listIds(dbLead, '/protections'), ['db-prod', 'web-shared']);
    const { detail } = await sendAs(lead, 'GET /protections/none');
    const refusal = await sendAs(lead, 'GET /protections/db-prod');
    assert.deepEqual([refusal.status, refusal.detail], [404, detail]);
  });

  test('a change that reaches an unreadable merge needs an approver who reads the whole estate', async () => {
    const { id } = await writePillar(dev, 'web-shared', '?propose=true', { name: 'port' });
    const plan = await readPlan(lead, id);
    assert.doesNotMatch(JSON.stringify(plan), FOREIGN);
    assert.deepEqual([plan.withheld, (plan.may as JsonRow).approve], [1, false]);
    assert.match(String(plan.notes), /web-shared needs an approver who can read the whole estate/u);
    assertRefused(await approve(lead, id), 403, /needs an approver who can read the whole estate/u);
    assert.equal((await approve(boss, id)).status, 200);
    assert.equal((await apply(dev, id)).status, 200);
  });

  test('the author and the approver learn which shared host is in the way, but of no foreign host', async () => {
    const explanation = /whole estate.*such as the shared minion m1\/web-2\. Its approvers are lead, boss/u;
    const line = 'pillar create shared --value 1 --propose --reason Test --json --collection';
    const { stdout, stderr } = await run(dev, `${line} web-shared`);
    assert.match(stderr, explanation);
    assertRefused(await approve(lead, JSON.parse(stdout).id), 403, explanation);
    assert.doesNotMatch((await run(dev, `${line} web-prod`)).stderr, /whole estate/u);
    const foreign = (await run(dbDev, `${line} db`)).stderr;
    assert.match(foreign, /web-shared needs an approver/u);
    assert.doesNotMatch(foreign, /web-2/u);
  });

  test('each team approves a change to base for its own hosts, and sees no others', async () => {
    const id = await proposeInBase('ntp');
    const responses = [await readPlan(lead, id), await approve(lead, id), await apply(lead, id)];
    assert.doesNotMatch(JSON.stringify([responses, await sendOk(lead, 'GET /proposals')]), FOREIGN);
    const needs = (await readPlan(lead, id)).needs as JsonRow[];
    assert.deepEqual(
      needs.map(({ protection, approved_by }) => `${protection}:${approved_by}`),
      ['web-prod:lead', 'web-shared:', '(withheld):'],
    );
    assert.equal((await approve(boss, id)).status, 200);
    assert.equal((await apply(lead, id)).status, 200);
  });

  test("a proposal's digest can't be computed from what it changes", async () => {
    const { pid } = await sendOk(admin, 'POST /pillars?emergency=true', {
      tgt_type: 'collection',
      collection_id: 'web-shared',
      name: 'guess',
      value: 1,
    });
    const readDigest = async () => {
      const { id } = await sendOk(dev, `DELETE /pillars/${pid}?propose=true`, undefined, IF_MATCH_ANY);
      return (await readPlan(dev, id)).digest;
    };
    assert.notEqual(await readDigest(), await readDigest());
  });

  test("the author is told when no approver can read the proposal, and can't get past that", async () => {
    const { id } = await putMinion(admin, 'db-2', ['web-prod'], '?propose=true');
    assert.match(String((await readPlan(admin, id)).notes), /web-prod needs an approver who can read/u);
    assertRefused(await sendAs(lead, `GET /proposals/${id}`), 404, /can read the whole estate/u);
  });

  test('a team reviews the arrival and the departure of its host', async () => {
    const { id } = await putMinion(dev, 'web-3', ['web-prod'], '?propose=true');
    const plan = JSON.stringify(await readPlan(lead, id));
    assert.match(plan, /"newly_protected".*m1\/web-3/u);
    assert.doesNotMatch(plan, FOREIGN);
    await approve(lead, id);
    assert.equal((await apply(dev, id)).status, 200);
    const deletion = 'DELETE /masters/m1/minions/web-3?propose=true';
    const { id: deletionId } = await sendOk(dev, deletion, undefined, IF_MATCH_ANY);
    assert.equal((await approve(lead, deletionId)).status, 200);
    assert.equal((await apply(lead, deletionId)).status, 200);
    assert.equal((await sendOk(lead, `GET /proposals/${deletionId}`)).state, 'applied');
  });

  test("a team's ordinary changes need no approver from outside it", async () => {
    await sendOk(dev, 'POST /collections', { id: 'web-canary', name: 'canary', parent_id: 'web' });
    const own = { tgt_type: 'minion', master: 'm1', minion_id: 'web-1' };
    const inProd = { tgt_type: 'collection', collection_id: 'web-prod' };
    for (const [request, body, headers] of [
      ['POST /pillars', { ...inProd, name: 'web/key', outline: { '!secret': 'own' } }],
      ['POST /pillars', { ...own, name: 'rack', value: 'a' }],
      ['PUT /masters/m1/minions/web-1', { collections: ['web-prod', 'monitoring'] }, IF_MATCH_ANY],
      ['PATCH /collections/web-canary', { parent_id: 'web-prod' }, IF_MATCH_ANY],
      ['PUT /masters/m1/minions/web-1', { collections: ['web-canary'] }, IF_MATCH_ANY],
      ['PUT /masters/m1/minions/web-1', { collections: ['web-prod'] }, IF_MATCH_ANY],
      ['DELETE /collections/web-canary', undefined, IF_MATCH_ANY],
    ] as const) {
      const { id } = await sendOk(dev, `${request}?propose=true`, body, headers);
      const approval = await approve(lead, id);
      assert.equal(approval.status, 200, `${request}: ${approval.detail}`);
      assert.equal((await apply(dev, id)).state, 'applied', request);
    }
  });

  test("a host that would gain another team's task needs an approver who reads the whole estate", async () => {
    await sendOk(admin, 'POST /tasks/templates', { id: 'scan', name: 'scan', schema: {} });
    const task = await sendOk(admin, 'POST /tasks', {
      tpl_id: 'scan',
      pillars: [{ name: 'depth', value: 1 }],
      collections: ['monitoring'],
    });
    const join = { collections: ['web-prod', 'monitoring'] };
    const { id } = await sendOk(dev, 'PUT /masters/m1/minions/web-1?propose=true', join, IF_MATCH_ANY);
    assert.match(String((await readPlan(boss, id)).notes), new RegExp(String(task.id), 'u'));
    assert.doesNotMatch(JSON.stringify(await readPlan(lead, id)), new RegExp(String(task.id), 'u'));
    assertRefused(await approve(lead, id), 403, /needs an approver who can read the whole estate/u);
  });

  test("an approval doesn't count under a protection whose minions the team may not read", async () => {
    // Both protections name `lead`, but only `web-shared` covers a host that is also in `db`.
    const id = await propose(dev, 'web');
    assert.equal((await approve(lead, id)).status, 200);
    assertRefused(await apply(dev, id), 409, /web-shared needs 1 approval, and has 0/u);
  });

  test("a team doesn't see the proposals of an earlier minion with the same name", async () => {
    await putMinion(admin, 'web-old', []);
    const body = { tgt_type: 'minion', master: 'm1', minion_id: 'web-old', name: 'rack', value: 'a' };
    const { id } = await sendOk(admin, 'POST /pillars?propose=true', body);
    assert.equal((await sendAs(lead, `GET /proposals/${id}`)).status, 200);
    await sendOk(admin, 'DELETE /masters/m1/minions/web-old', undefined, IF_MATCH_ANY);
    await putMinion(dev, 'web-old', []);
    assert.equal((await sendAs(lead, `GET /proposals/${id}`)).status, 404);
  });

  test("a team can't approve lifting the protection of a collection that it only uses", async () => {
    await sendOk(
      admin,
      'PUT /protections/agents',
      { collection: 'monitoring', approvers: ['lead', 'boss'] },
      IF_ABSENT,
    );
    const { id } = await sendOk(admin, 'DELETE /protections/agents?propose=true', undefined, IF_MATCH_ANY);
    assert.equal((await sendAs(lead, `GET /proposals/${id}`)).status, 404);
    await approve(boss, id);
    assert.equal((await apply(boss, id)).status, 200);
  });

  test("a reused ID doesn't hand over the proposals of the deleted collection", async () => {
    await sendOk(dbDev, 'POST /collections', { id: 'cache', name: 'cache', parent_id: 'db' });
    const id = await propose(dbDev, 'cache');
    await sendOk(dbDev, 'DELETE /collections/cache', undefined, IF_MATCH_ANY);
    await sendOk(dev, 'POST /collections', { id: 'cache', name: 'cache', parent_id: 'web' });
    assert.equal((await sendAs(lead, `GET /proposals/${id}`)).status, 404);
    assert.equal((await sendAs(dbLead, `GET /proposals/${id}`)).status, 200);
  });

  test('a member who is on call writes in an emergency, and a second member acknowledges it', async () => {
    assert.equal((await writePillar(dev, 'web-prod', '?emergency=true')).status, 201);
    const [id] = await listIds(lead, '/proposals?state=overridden');
    assertRefused(await acknowledge(dev, id), 403, /you are its author/u);
    assert.equal((await acknowledge(dbLead, id)).status, 404);
    assert.equal((await acknowledge(lead, id)).waiting, false);
  });

  test("a held write doesn't name a protection that doesn't concern the team", async () => {
    await sendOk(admin, 'POST /tasks/templates', { id: 'deploy', name: 'deploy', schema: {} });
    await putMinion(dev, 'web-gone', []);
    const minions = [{ master: 'm1', minion_id: 'web-gone' }];
    const { id } = await sendOk(dev, 'POST /tasks', { tpl_id: 'deploy', pillars: [], minions });
    // A minion that registers under this name later may be under any protection.
    await sendOk(dev, 'DELETE /masters/m1/minions/web-gone', undefined, IF_MATCH_ANY);
    const refusal = await sendAs(dev, `POST /tasks/${id}/state`, { state: 'running' });
    assertRefused(refusal, 409, /held by the protections web-prod, web-shared, \(withheld\)\./u);
    assert.doesNotMatch(JSON.stringify(refusal), FOREIGN);
  });

  test("a team's name is a group of the tokens that the protection knows", async () => {
    await sendOk(dev, 'POST /collections', { id: 'shop', name: 'shop', parent_id: 'web' });
    const unknown = await run(admin, 'protection set shop --collection shop --approver-group wbe');
    assert.match(unknown.stderr, /there is no team wbe.*db, web/u);
    const { code, stdout, stderr } = await run(
      admin,
      'protection set shop --collection shop --approver-group web',
    );
    assert.equal(code, 0, stderr);
    assert.match(stdout, /approver_groups\s+web/u);
    assert.match(stderr, /counts as lead/u);
    assert.deepEqual((await sendOk(lead, 'GET /whoami')).approver_groups, ['web']);
    assert.match((await run(lead, 'protection list')).stdout, /group:web/u);

    const id = await propose(dev, 'shop');
    assert.match((await run(dev, `proposal get ${id}`)).stdout, /1 approval \(from the group web\)/u);
    assertRefused(await approve(dev, id), 403, /you are its author/u);
    assertRefused(await approve(boss, id), 403, /not among its approvers: the group web/u);
    // An admin can create tokens under any name, including their own.
    for (const name of ['puppet', String((await sendOk(admin, 'GET /whoami')).sub)]) {
      const team_roles = [{ role: 'viewer', team: 'web' }];
      const { token } = await sendOk(admin, 'POST /tokens', { sub: name, team_roles });
      assertRefused(await approve({ ...admin, token }, id), 403, /newer than the protection shop/u);
    }
    assert.equal((await approve(lead, id)).status, 200);
    assert.equal((await apply(dev, id)).status, 200);
  });

  test('a group approves a change to its protection, but not one that an emergency added it to', async () => {
    const { code } = await run(admin, 'protection trust shop dev:tasks --propose --reason Deploys');
    assert.equal(code, 9);
    const [id] = await listIds(lead, '/proposals?state=open');
    await approve(lead, id);
    assert.equal((await apply(lead, id)).status, 200);
    assert.deepEqual((await sendOk(lead, 'GET /protections/shop')).approver_groups, ['web']);

    const body = { collection: 'db-prod', approvers: ['boss'], approver_groups: ['db'] };
    await sendOk(admin, 'PUT /protections/db-prod?emergency=true', body, IF_MATCH_ANY);
    assertRefused(await approve(dbLead, await propose(dbDev, 'db-prod')), 403, /Until it is acknowledged/u);
  });

  test("warnings and health know which teams' approvers can act", async () => {
    await sendOk(dev, 'POST /collections', { id: 'locked', name: 'locked', parent_id: 'web' });
    const body = { collection: 'locked', approvers: ['lead', 'dblead'], approvals: 2, on_call: ['dev'] };
    const { warnings } = await sendOk(admin, 'PUT /protections/locked', body, IF_ABSENT);
    assert.deepEqual(warnings, [
      "dblead can't see or approve proposals without a role in the team that owns these minions, or for the whole estate",
    ]);
    const health = JSON.stringify(await sendAs(admin, 'GET /health'));
    assert.match(health, /protection locked needs 2 approvals, but has 1/u);
    assert.doesNotMatch(health, /protection (?:web-prod|shop) needs/u);
  });

  test("the team's secret-reader finishes a move of its secret, but not of a reference to another's", async () => {
    const editor = await teams.createMember('web', ['editor'], 'editor');
    await sendOk(dev, 'POST /collections', { id: 'vault', name: 'vault', parent_id: 'web' });
    for (const [name, outline] of Object.entries({
      key: { '!secret': 'kept' },
      link: { '!secret-ref': 'shared' },
    }))
      await sendOk(admin, 'POST /pillars', { tgt_type: 'collection', collection_id: 'vault', name, outline });
    assert.equal((await run(admin, 'repository create web --team web')).code, 0);
    const cwd = path.join(teams.world.dir, 'files');
    assert.equal((await run(editor, 'pull files --repository web')).code, 0);
    git('init --quiet');
    async function proposeRename(name: string): Promise<unknown> {
      const file = path.join(cwd, 'collections/vault.yaml');
      writeFileSync(file, readFileSync(file, 'utf8').replace(`${name}:`, `new_${name}:`));
      const move = `  - {from: collection vault ${name}, to: collection vault new_${name}}\n`;
      appendFileSync(path.join(cwd, 'estate.yaml'), name === 'key' ? `moved:\n${move}` : move);
      return await proposeFiles(editor);
    }
    const id = await proposeRename('key');
    for (const user of [editor, lead]) assert.equal((await apply(user, id)).status, 403);
    assert.equal(((await readPlan(dev, id)).may as JsonRow).apply, true);
    assert.equal((await apply(dev, id)).status, 200);
    assert.match((await run(dev, 'pillar reveal new_key --collection vault')).stdout, /kept/u);
    assert.equal((await apply(dev, await proposeRename('link'))).status, 403);
  });

  test('a proposed apply is refused if a newer rule would put its host in a foreign collection', async () => {
    git('reset --quiet --hard HEAD^');
    writeFileSync(path.join(teams.world.dir, 'files/minions/m1/web-9.yaml'), 'collections: [web-prod]\n');
    const id = await proposeFiles(dev);
    await sendOk(admin, 'POST /collections', { id: 'backup', name: 'backup' });
    const rule = { field: 'minion_id', op: 'glob', pattern: 'web-9' };
    await sendOk(admin, 'PUT /collections/backup/rule?emergency=true', rule, IF_MATCH_ANY);
    assertRefused(await apply(dev, id), 403, /can no longer make this change.*the collection backup/u);
  });

  test("an approver isn't told that nothing changes when an unreadable pillar may refer to the change", async () => {
    const inProd = { tgt_type: 'collection', collection_id: 'web-prod' };
    const { pid } = await createUrgently({ ...inProd, name: 'h', outline: 'old', hidden: true });
    const { id } = await sendOk(
      dev,
      `PUT /pillars/${pid}/outline?propose=true`,
      { outline: 'new', hidden: true },
      IF_MATCH_ANY,
    );
    const readReach = async (user: ApiUser) => {
      const { effects, withheld } = await readPlan(user, id);
      return { affected: (effects as JsonRow).affected, withheld };
    };
    assert.deepEqual(await readReach(lead), { affected: 0, withheld: 1 });
    for (const referrer of [
      {
        ...IN_SECRETS,
        name: 'colonnade_secret/dsn',
        outline: { '!secret-text': `pg://u:\${colonnade_secret/db/password}@\${h}` },
        hidden: true,
      },
      { tgt_type: 'root', env: 'stage', name: 'url', outline: { '!ref': 'h' } },
    ]) {
      const created = await createUrgently(referrer);
      assert.deepEqual(await readReach(boss), { affected: 1, withheld: undefined });
      assert.deepEqual(await readReach(lead), { affected: 0, withheld: 1 });
      const { stdout } = await run(lead, `proposal get ${id}`);
      assert.match(stdout, /reaches 1 minion with values that your team may not read/u);
      assert.doesNotMatch(stdout, /does not change|dsn/u);
      await deleteUrgently(created.pid);
    }
    await sendOk(dev, `POST /proposals/${id}/close`);
    await deleteUrgently(pid);
  });

  test("the paths that don't fit in a plan are only those that the team may read", async () => {
    const buildValue = (host: string) => ({
      ...Object.fromEntries(Array.from({ length: LIMITS.diffChanges + 1 }, (_, i) => [`k${i}`, host])),
      host,
    });
    const inProd = { tgt_type: 'collection', collection_id: 'web-prod' };
    const { pid } = await createUrgently({ ...inProd, name: 'big', value: buildValue('old') });
    const outline = { '!ref': 'big:host' };
    const referrers = [
      await createUrgently({
        ...IN_SECRETS,
        name: 'colonnade_secret/dsn',
        outline: { host: outline, password: { '!secret': 'db-value' } },
        hidden: true,
      }),
      await createUrgently({ tgt_type: 'root', env: 'stage', name: 'staged', outline }),
    ];
    const proposed = { value: buildValue('new') };
    const { id } = await sendOk(dev, `PUT /pillars/${pid}?propose=true`, proposed, IF_MATCH_ANY);
    const readRoots = async (user: ApiUser) => {
      const { effects, more_paths } = await readPlan(user, id);
      const shown = ((effects as JsonRow).changes as JsonRow[]).map((row) => String(row.path));
      const paths = [...shown, ...(more_paths as string[])];
      return [...new Set(paths.map((path) => path.split(':')[0]))].sort();
    };
    assert.deepEqual(await readRoots(boss), ['big', 'lookup of colonnade_secret/dsn', 'staged']);
    assert.deepEqual(await readRoots(lead), ['big']);
    await sendOk(dev, `POST /proposals/${id}/close`);
    for (const created of [...referrers, { pid }]) await deleteUrgently(created.pid);
  });

  test('a host whose own value decides is not counted as reached', async () => {
    const own = { tgt_type: 'minion', master: 'm1', minion_id: 'web-1' };
    const { pid } = await createUrgently({ ...own, name: 'decided', value: 2 });
    const { id } = await writePillar(dev, 'web-prod', '?propose=true', { name: 'decided' });
    assert.match((await run(lead, `proposal get ${id}`)).stdout, /does not change the pillar of any/u);
    await sendOk(dev, `POST /proposals/${id}/close`);
    await deleteUrgently(pid);
  });

  test("a move to another master is shown with the rank of each master's secrets", async () => {
    await sendOk(admin, 'POST /masters', { id: 'far' });
    await sendOk(admin, 'POST /collections', { id: 'early', name: 'early', parent_id: 'web' });
    const name = 'colonnade_secret/ranked';
    const pids: unknown[] = [];
    for (const collection_id of ['m1.secrets', 'early']) {
      const secret = { name, outline: { '!secret': collection_id }, hidden: true };
      pids.push((await createUrgently({ ...IN_SECRETS, collection_id, ...secret })).pid);
    }
    const changesSecret = async (from: string, master: string) => {
      const minion = `/masters/${from}/minions/web-mover`;
      await sendOk(admin, `PUT ${minion}`, { collections: ['early', 'm1.secrets'] }, IF_ABSENT);
      const to = { master, id: 'web-moved' };
      const { id } = await sendOk(admin, `POST ${minion}/move?propose=true`, to, IF_MATCH_ANY);
      const { changes } = (await readPlan(admin, id)).effects as { changes: JsonRow[] };
      const { withheld = 0 } = await readPlan(lead, id);
      await sendOk(admin, `POST /proposals/${id}/close`);
      await sendOk(admin, `DELETE ${minion}`, undefined, IF_MATCH_ANY);
      return [changes.some((row) => row.path === `lookup of ${name}`), withheld];
    };
    // Only on m1 does `early` override m1.secrets, which the team may not read.
    assert.deepEqual(await changesSecret('m1', 'm1'), [false, 0]);
    assert.deepEqual(await changesSecret('far', 'm1'), [true, 1]);
    assert.deepEqual(await changesSecret('m1', 'far'), [true, 1]);
    for (const pid of pids) await deleteUrgently(pid);
  });

  test('a scoped author is told that the effects are not shown', async () => {
    const { id } = await writePillar(scoped, 'web-prod', '?propose=true', { name: 'unseen' });
    assert.match((await run(scoped, `proposal get ${id}`)).stdout, /whole estate to see the effects/u);
    assert.doesNotMatch((await run(lead, `proposal get ${id}`)).stdout, /whole estate to see the effects/u);
    await sendOk(scoped, `POST /proposals/${id}/close`);
  });

  test("a move that only reorders a foreign host's collections counts it as reached", async () => {
    for (const id of ['first', 'second']) {
      await sendOk(admin, 'POST /collections', { id, name: id, parent_id: 'web' });
      await writePillar(admin, id, '', { name: 'winner', value: id });
    }
    await putMinion(admin, 'db-ordered', ['first', 'second']);
    const move = { parent_id: 'second' };
    const { id } = await sendOk(dev, 'PATCH /collections/first?propose=true', move, IF_MATCH_ANY);
    assert.equal((await readPlan(lead, id)).withheld, 1);
    await sendOk(dev, `POST /proposals/${id}/close`);
  });

  test("the deletion of a team's override looks the same whatever the tree's secrets are", async () => {
    const secret = { outline: { '!secret': 'own' }, hidden: true };
    const name = 'colonnade_secret/smtp';
    const { pid } = await createUrgently({
      tgt_type: 'collection',
      collection_id: 'web-prod',
      name,
      ...secret,
    });
    const { id } = await sendOk(dev, `DELETE /pillars/${pid}?propose=true`, undefined, IF_MATCH_ANY);
    const { effects } = await readPlan(lead, id);
    const { affected, changes, withheld_in_part } = effects as JsonRow;
    const rows = (changes as JsonRow[]).map((row) => [row.path, row.secret, row.withheld]);
    assert.deepEqual([affected, withheld_in_part, rows], [1, 1, [[`lookup of ${name}`, undefined, true]]]);
    const fallback = await createUrgently({ ...IN_SECRETS, name, ...secret });
    assert.deepEqual((await readPlan(lead, id)).effects, effects);
    const outline = { '!secret-ref': name };
    const referrer = await createUrgently({
      tgt_type: 'collection',
      collection_id: 'db',
      name: 'smtp',
      outline,
    });
    assert.deepEqual((await readPlan(lead, id)).effects, effects);
    assert.match((await run(lead, `proposal get ${id}`)).stdout, /whether another secret applies/u);
    await sendOk(dev, `POST /proposals/${id}/close`);
    for (const created of [referrer.pid, fallback.pid, pid]) await deleteUrgently(created);
  });
}
