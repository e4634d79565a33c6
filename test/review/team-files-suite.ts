// A team keeps its part of the estate in git, beside another team and the secrets of a pillar tree.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { after, afterEach, before, test } from 'node:test';
import { writePrivateFile } from '@colonnade/test-support/cli/harness';
import { runAsOnTerminal, runInProcess } from '@colonnade/test-support/cli/in-process';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import {
  type ApiUser,
  approve,
  assertRefused,
  IF_ABSENT,
  IF_MATCH_ANY,
  type JsonRow,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { moveSecrets, SAMPLE_TEAMS } from '@colonnade/test-support/pillar-api/teams';
import { startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { toPlain, valueFromSaltYaml } from '@colonnade/value';

const AUDIENCE = 'https://pillars.example';
/** The team `lab` has no minions yet. */
const TEAMS = { ...SAMPLE_TEAMS, lab: { collections: ['lab'], minions: ['m1/lab-*'] } };
const WEB = 'estate/collections/web.yaml';
/** Matches whatever the team may not learn. */
const FOREIGN = /private|(?<![\da-f])db-1|m1\.secrets|colonnade_secret/u;

type UserName = 'admin' | 'editor' | 'reader' | 'viewer' | 'db' | 'scoped' | 'ci-plan' | 'ci-apply';

/** Each test continues from the estate of the previous one, and from its last commit. */
export function testTeamFiles(getStoreEnv: () => Promise<Record<string, string>>): void {
  const resources = new AsyncDisposableStack();
  const users = {} as Record<UserName, ApiUser>;
  let context: { cwd: string; env: NodeJS.ProcessEnv };

  before(async () => {
    const platform = resources.use(await startOidcIssuer(AUDIENCE));
    const rules = ['ci-plan', 'ci-apply'] as const;
    const ci = rules.map((name) => ({ name, claims: { project_id: '42' }, issuer: platform.url, roles: [] }));
    const cwd = resources.use(await tempDir('team-files')).path;
    const SIGN_IN_FILE = await writePrivateFile(
      cwd,
      'sign-in.json',
      JSON.stringify({ url: AUDIENCE, teams: TEAMS, ci }),
    );
    const env = { ...(await getStoreEnv()), SIGN_IN_FILE, DENIALS_PER_MINUTE: '1000' };
    const { stack } = resources.use(await startTestStack({ env }));
    const { url } = stack.api;
    context = { cwd, env: { PATH: process.env.PATH, HOME: cwd, COLONNADE_URL: url } };
    users.admin = { url, token: stack.secrets.adminToken };
    const inTeam = (team: string, ...roles: string[]) => ({
      team_roles: roles.map((role) => ({ role, team })),
    });
    for (const [sub, roles] of [
      ['editor', inTeam('web', 'editor')],
      ['reader', inTeam('web', 'editor', 'secret-reader')],
      ['viewer', inTeam('web', 'viewer')],
      ['db', inTeam('db', 'editor')],
      ['scoped', { scoped_roles: [{ role: 'editor', collections: ['web'] }] }],
    ] as const)
      users[sub] = { url, token: (await asAdmin('POST /tokens', { sub: `token/${sub}`, ...roles })).token };
    for (const name of rules) {
      const token = await platform.sign({ sub: 'job', project_id: '42' });
      users[name] = { url, token: (await asAdmin('POST /sign-in', { ci: name, token })).token };
    }
    await createEstate();
    git('init', '--quiet');
  });
  afterEach(() => {
    if (!existsSync(resolve('estate'))) return;
    git('checkout', '--quiet', '--', 'estate');
    git('clean', '--quiet', '--force', '-d', 'estate');
  });
  after(() => resources.disposeAsync());

  async function createEstate(): Promise<void> {
    await asAdmin('POST /masters', { id: 'm1', envs: ['prod', 'stage'] });
    for (const [id, parent_id] of [
      ['linux'],
      ['monitoring'],
      ['web', 'linux'],
      ['edge', 'web'],
      ['db', 'linux'],
      ['backup'],
    ])
      await asAdmin('POST /collections', { id, name: id, ...(parent_id && { parent_id }) });
    await moveSecrets(users);
    await setRule('edge', 'web-2');
    await setRule('monitoring', 'web-?');
    await setRule('backup', 'web-backed-*');
    for (const [id, collections] of Object.entries({
      'web-1': ['web'],
      'web-2': ['web'],
      'web-shared': ['db', 'web'],
      'web-backed-1': ['web'],
      'db-1': ['db', 'web'],
    }))
      await asAdmin(`PUT /masters/m1/minions/${id}`, { collections }, IF_ABSENT);
    await createPillar({ tgt_type: 'root' }, 'ntp', { value: 'pool' });
    await createPillar({ tgt_type: 'root' }, 'shared/db', {
      outline: { '!secret': 'private' },
      hidden: true,
    });
    await createPillar({ tgt_type: 'root', env: 'prod' }, 'tier', { value: 'prod' });
    await createPillar({ tgt_type: 'root', env: 'stage' }, 'tier', { value: 'private' });
    await createPillar(inCollection('linux'), 'app', { value: { user: 'www', workers: 1 } });
    await createPillar(inCollection('monitoring'), 'agent', { value: 'on' });
    await createPillar(inCollection('web'), 'app', { value: { workers: 4 } });
    await createPillar(inCollection('web'), 'web/key', { outline: { '!secret': 'own' }, hidden: true });
    await createPillar(inCollection('edge'), 'cache', { value: 'large' });
    await createPillar(inCollection('db'), 'app', { value: { user: 'private' } });
    await createPillar({ tgt_type: 'minion', master: 'm1', minion_id: 'web-1' }, 'rack', { value: 'a' });
    await createPillar({ tgt_type: 'minion', master: 'm1', minion_id: 'db-1' }, 'rack', { value: 'private' });
  }

  const asAdmin = (request: string, body?: object, headers = {}) =>
    sendOk(users.admin, request, body, headers);
  const inCollection = (collection_id: string) => ({ tgt_type: 'collection', collection_id });
  const createPillar = (target: object, name: string, content: object) =>
    asAdmin('POST /pillars', { ...target, name, ...content });
  const setRule = (id: string, pattern: string) =>
    asAdmin(`PUT /collections/${id}/rule`, { field: 'minion_id', op: 'glob', pattern }, IF_MATCH_ANY);
  const resolve = (file: string) => path.join(context.cwd, file);
  const read = (file: string) => readFileSync(resolve(file), 'utf8');
  const git = (...args: string[]) =>
    execFileSync('git', ['-c', 'user.name=Test', '-c', 'user.email=test@example.com', ...args], context);

  function save(file: string, text: string): void {
    mkdirSync(path.dirname(resolve(file)), { recursive: true });
    writeFileSync(resolve(file), text);
  }
  function edit(file: string, from: string, to: string): void {
    assert.ok(read(file).includes(from), read(file));
    save(file, read(file).replace(from, to));
  }
  const addToWeb = (line: string) => edit(WEB, 'pillars:\n', `pillars:\n  ${line}\n`);
  function commit(): void {
    git('add', 'estate');
    git('commit', '--quiet', '--allow-empty', '--message', 'Change the files');
  }

  /** @returns the standard output, followed by the standard error */
  async function run(user: UserName, line: string, expected = 0): Promise<string> {
    const env = { ...context.env, COLONNADE_TOKEN: String(users[user].token) };
    const { code, stdout, stderr } = await runInProcess(line.split(' '), { ...context, env });
    assert.equal(code, expected, `${line}\n${stdout}${stderr}`);
    return stdout + stderr;
  }
  async function apply(user: UserName, expected = 0): Promise<string> {
    commit();
    const output = await run(user, 'apply estate', expected);
    if (expected !== 0) git('reset', '--quiet', 'HEAD^');
    return output;
  }
  async function pull(): Promise<void> {
    await run('editor', 'pull estate --yes');
    await apply('editor');
  }
  async function explain(id: string, pillarenv = 'auto'): Promise<JsonRow> {
    const { keys } = await asAdmin(`GET /explain?master=m1&minion_id=${id}&pillarenv=${pillarenv}`);
    return Object.fromEntries(
      (keys as JsonRow[]).filter(({ hidden }) => !hidden).map(({ name, value }) => [name, value]),
    );
  }

  test('an admin gives a team a repository, which only that team sees', async () => {
    assert.match(await run('admin', 'repository create web --team wbe', 7), /declares no team wbe/u);
    await run('admin', 'repository create web --team web --base', 2);
    await run('editor', 'repository create web --team web', 4);
    assert.match(await run('admin', 'repository create web --team web'), /team web/u);
    await run('admin', 'repository create db --team db');
    await run('admin', 'repository create rest --base');
    for (const scopes of ['--team web', '--master m1', '--collection edge', '--all'])
      assert.match(await run('admin', `repository create other ${scopes}`, 5), /overlap/u);
    const { items } = await sendOk(users.viewer, 'GET /repositories');
    assert.deepEqual(
      (items as JsonRow[]).map(({ id, team }) => [id, team]),
      [['web', 'web']],
    );
    assert.equal('team' in (await asAdmin('GET /repositories/rest')), false);
    const refusals = new Set<unknown>();
    for (const id of ['db', 'rest', 'absent'])
      for (const request of [
        `GET /repositories/${id}`,
        `GET /estate-files?repository=${id}`,
        'GET /estate-files',
      ]) {
        const response = await sendAs(users.editor, request);
        assertRefused(response, 403, /team's own repository/u);
        refusals.add(response.detail);
      }
    assert.equal(refusals.size, 1);
    for (const request of ['GET /repositories', 'GET /repositories/web', 'GET /estate-files?repository=web'])
      assertRefused(await sendAs(users.scoped, request), 403, /only within a scope/u);
  });

  test('an earlier CLI that changes the trusts keeps the team', async () => {
    const { owns } = await asAdmin('GET /repositories/web');
    const trusts = [{ ci: 'ci-plan', may: 'plan', allow: [] }];
    assert.equal((await asAdmin('PUT /repositories/web', { owns, trusts }, IF_MATCH_ANY)).team, 'web');
    const other = { owns: [{ kind: 'collection', id: 'edge' }], trusts };
    assertRefused(
      await sendAs(users.admin, 'PUT /repositories/web', other, IF_MATCH_ANY),
      422,
      /set team to null/u,
    );
    assert.match(
      await run('admin', 'repository set web --collection edge --yes'),
      /can read every plain value/u,
    );
    assert.match(await run('admin', 'repository set web --team web'), /ci\/ci-plan to plan/u);
    await run('admin', 'repository trust web --ci ci-apply --may apply');
  });

  test('a pull has what the team owns, and what it inherits, whoever pulls', async () => {
    await run('viewer', 'pull estate --repository web');
    commit();
    const files = globSync('**/*.*', { cwd: resolve('estate') }).sort();
    const hosts = ['web-1', 'web-2', 'web-backed-1', 'web-shared'].map((id) => `minions/m1/${id}.yaml`);
    const inherited = [
      'base',
      'collections/edge',
      'collections/linux',
      'collections/monitoring',
      'envs/prod',
      'minions/m1/web-backed-1',
      'minions/m1/web-shared',
    ];
    assert.deepEqual(files, [
      'PARTIAL.md',
      'collections/edge.yaml',
      'collections/web.yaml',
      'estate.yaml',
      ...inherited.map((stem) => `inherited/${stem}.yaml`),
      ...hosts,
    ]);
    for (const file of files) assert.doesNotMatch(read(`estate/${file}`), FOREIGN);
    assert.doesNotMatch(read('estate/collections/edge.yaml'), /rule/u);
    assert.match(read('estate/inherited/collections/edge.yaml'), /rule/u);
    for (const user of ['admin', 'ci-plan'] as const)
      assert.match(await run(user, 'pull estate'), /files match/u);
    assert.match(await run('viewer', 'plan estate --check'), /No changes/u);
    assertRefused(
      await sendAs(users.admin, 'GET /estate-files?repository=rest&inherited=true'),
      422,
      /team's repository/u,
    );
  });

  test('before the first apply, a pull names the committed files that it changes', async () => {
    const pulled = read(WEB);
    edit(WEB, 'workers: 4', 'workers: 5');
    commit();
    const env = { ...context.env, COLONNADE_TOKEN: String(users.viewer.token) };
    const { code, stdout, stderr } = await runInProcess(['pull', 'estate'], { ...context, env });
    commit();
    assert.deepEqual([code, read(WEB)], [0, pulled]);
    assert.doesNotMatch(stdout, /warning/u);
    assert.match(
      stderr,
      /^warning: .* replaced whatever differed .* in collections\/web\.yaml\. .*git diff/u,
    );
    assert.doesNotMatch(await run('viewer', 'pull estate'), /warning/u);
  });

  test('a pull writes nothing through a link in place of inherited/', async () => {
    save('outside/base.yaml', 'pillars: {kept: 1}');
    rmSync(resolve('estate/inherited'), { recursive: true });
    symlinkSync(resolve('outside'), resolve('estate/inherited'));
    assert.match(await run('viewer', 'pull estate', 2), /delete it, and pull again/u);
    assert.equal(read('outside/base.yaml'), 'pillars: {kept: 1}');
    rmSync(resolve('estate/inherited'));
  });

  test('a file in inherited/ that no pull wrote is never overwritten, or taken for a deletion', async () => {
    save('estate/inherited/base.yaml', 'pillars: {mine: 1}');
    assert.match(await run('viewer', 'pull estate', 2), /inherited\/base.yaml: this path does not belong/u);
    assert.equal(read('estate/inherited/base.yaml'), 'pillars: {mine: 1}');
    git('checkout', '--quiet', '--', 'estate');
    git('mv', 'estate/minions/m1/web-1.yaml', 'estate/inherited/minions/m1');
    assert.match(await apply('editor', 2), /web-1.yaml: this path does not belong/u);
  });

  test('a pull still knows its files with other line endings, and after it has edited them', async () => {
    const file = 'estate/inherited/base.yaml';
    const pulled = read(file);
    save(file, pulled.replaceAll('\n', '\r\n'));
    assert.match(await run('viewer', 'pull estate'), /files match/u);
    save(file, pulled.replace('\n', '\nschemas: {ntp: {schema: {type: string}}}\n'));
    await run('viewer', 'pull estate');
    assert.equal(read(file), pulled);
  });

  test('without a team, inherited/ is a folder like any other', async () => {
    save('all/inherited/collections/notes.txt', 'mine');
    await run('admin', 'pull all');
    await run('admin', 'render all --out pillar-all --minion web-1');
    save('all/inherited/base.yaml', 'pillars: {mine: 1}');
    for (const line of ['pull all', 'plan all', 'render all --out pillar-all'])
      assert.match(await run('admin', line, 2), /inherited\/base.yaml.*this path does not belong/u);
    save('all/inherited/base.yaml', read('estate/inherited/base.yaml'));
    await run('admin', 'pull all');
    assert.deepEqual(globSync('**/*.*', { cwd: resolve('all/inherited') }), ['collections/notes.txt']);
  });

  test('render agrees with explain, and refuses the hosts that the team may not explain', async () => {
    for (const env of [undefined, 'prod']) {
      const output = await run('viewer', `render estate --out pillar${env ? ` --env ${env}` : ''}`);
      assert.match(
        output,
        /Left out web-backed-1.*web-shared.*may not read backup.*db.*pillars of 2 minions|pillars of 2 minions.*Left out web-backed-1/su,
      );
      for (const id of ['web-1', 'web-2']) {
        const { colonnade: _, ...rendered } = toPlain(
          valueFromSaltYaml(read(`pillar/minions/${id}.sls`)),
        ) as JsonRow;
        assert.deepEqual(
          JSON.parse(JSON.stringify(rendered)),
          JSON.parse(JSON.stringify(await explain(id, env && `auto,${env}`))),
        );
      }
    }
    assert.match(read('pillar/minions/web-2.sls'), /cache: large/u);
    assert.match(
      await run('viewer', 'render estate --out pillar --minion web-shared', 4),
      /may not read db.*"uses", which gives the team its secrets/u,
    );
  });

  test("render refuses a host whose values may come from a hidden pillar among the tree's secrets", async () => {
    const pids: unknown[] = [];
    const add = async (target: object, name: string, content: object) => {
      pids.push((await createPillar(target, name, content)).pid);
      await run('viewer', 'pull estate --yes');
    };
    const removeLast = () => asAdmin(`DELETE /pillars/${pids.pop()}`, undefined, IF_MATCH_ANY);
    const render = (id: string, expected = 0) =>
      run('viewer', `render estate --out pillar --minion ${id}`, expected);
    try {
      await add(inCollection('m1.secrets'), 'relay', { outline: 'private', hidden: true });
      await render('web-1');
      await render('web-2');

      // Only web-2 is in `edge`.
      await add(inCollection('edge'), 'mail', { outline: { '!ref': 'relay' } });
      await render('web-1');
      assert.match(await render('web-2', 4), /may not read m1\.secrets/u);
      await removeLast();

      await add(inCollection('edge'), 'login', {
        outline: { '!secret-ref': 'colonnade_secret/db/password' },
      });
      await render('web-1');
      assert.match(await render('web-2', 7), /db\/password in these files\. It may be in m1\.secrets/u);
      await removeLast();

      // A stand-in for the overridden secret is right, unless the two differ in shape.
      const secret = { '!secret': 'private' };
      await add({ tgt_type: 'root' }, 'colonnade_secret/smtp', { outline: secret, hidden: true });
      await add(inCollection('m1.secrets'), 'colonnade_secret/smtp', { outline: secret, hidden: true });
      await render('web-1');
      await removeLast();
      await add(inCollection('m1.secrets'), 'colonnade_secret/smtp', { outline: { secret }, hidden: true });
      assert.match(await render('web-1', 4), /may not read m1\.secrets/u);
      await removeLast();

      await add({ tgt_type: 'root' }, 'relay', { value: 'overridden' });
      assert.match(await render('web-1', 4), /may not read m1\.secrets/u);
    } finally {
      while (pids.length > 0) await removeLast();
    }
  });

  test("render refuses a team's folder without inherited/", async () => {
    rmSync(resolve('estate/inherited'), { recursive: true });
    assert.match(await run('viewer', 'render estate --out pillar', 2), /lacks inherited\/.*colonnade pull/u);
    await run('viewer', 'pull estate');
    await run('viewer', 'render estate --out pillar');
  });

  test('a plan counts the hosts that the team may not read, whatever their values are', async () => {
    edit(WEB, 'workers: 4', 'workers: 8');
    const plan = async (user: UserName) => {
      const { clock: _, ...rest } = JSON.parse(await run(user, 'plan estate --json'));
      return rest;
    };
    const first = await plan('viewer');
    assert.deepEqual([first.effects.affected, first.withheld], [2, 3]);
    assert.doesNotMatch(JSON.stringify(first), FOREIGN);
    assert.match(
      await run('viewer', 'plan estate'),
      /also reaches 3 minions.*pillar:write in the team web/su,
    );
    const { effects, withheld } = await plan('admin');
    assert.deepEqual([effects.affected, withheld], [5, undefined]);
    await createPillar({ tgt_type: 'minion', master: 'm1', minion_id: 'db-1' }, 'app', { value: 'private' });
    assert.deepEqual(await plan('viewer'), first);
    assert.equal((await plan('ci-plan')).digest, first.digest);
  });

  test('an editor applies new collections, hosts and overrides, and edits to inherited/ do nothing', async () => {
    save('estate/collections/shop.yaml', 'parent: web\npillars: {shop: open}');
    save('estate/collections/shop-eu.yaml', 'parent: shop\npillars: {region: eu}');
    save('estate/minions/m1/web-new.yaml', 'collections: [shop-eu, monitoring]\npillars: {rack: b}');
    edit('estate/inherited/base.yaml', 'ntp: pool', 'ntp: mine');
    for (const user of ['viewer', 'db', 'scoped', 'ci-plan'] as const) await apply(user, 4);
    assert.doesNotMatch(await apply('editor'), /private|colonnade_secret/u);
    const { shop, region, rack, agent, ntp } = await explain('web-new');
    assert.deepEqual([shop, region, rack, agent, ntp], ['open', 'eu', 'b', 'on', 'pool']);
    assert.equal((await explain('web-2')).cache, 'large');
    await pull();
    assert.match(read('estate/inherited/base.yaml'), /ntp: pool/u);
  });

  const REFUSED: Record<string, [file: string, text: string, code: number, reason: RegExp]> = {
    base: ['base', 'pillars: {ntp: mine}', 2, /does not belong/u],
    'a used collection': ['collections/monitoring', 'parent: web', 2, /does not belong/u],
    "another team's host": ['minions/m1/db-1', 'collections: [web]', 2, /does not belong/u],
    'a rule': [
      'collections/edge',
      'parent: web\nrule: {field: master, op: eq, value: m1}',
      2,
      /ask an admin/u,
    ],
    'another parent': ['collections/shop', 'parent: db', 2, /does not belong/u],
    'joining a foreign collection': ['minions/m1/web-2', 'collections: [web, db]', 4, /collection db/u],
    'joining the lookup secrets by name': [
      'minions/m1/web-2',
      'collections: [web, m1.secrets]',
      4,
      /m1\.secrets/u,
    ],
    'leaving a foreign collection': ['minions/m1/web-shared', 'collections: [web]', 4, /collection db/u],
    'joining by a foreign rule': ['minions/m1/web-backed-2', 'collections: [web]', 4, /backup/u],
    'a foreign secret': ['collections/web/more', 'pillars: {stolen: !secret-ref shared/db}', 4, /secret/u],
    'a lookup secret': [
      'collections/web/more',
      'pillars: {stolen: !secret-ref colonnade_secret/db/password}',
      4,
      /secret/u,
    ],
  };
  for (const [name, [file, text, code, reason]] of Object.entries(REFUSED))
    test(`the files can't reach outside the team: ${name}`, async () => {
      save(`estate/${file}.yaml`, text);
      const output = await run('reader', 'plan estate', code);
      assert.match(output, reason);
      assert.doesNotMatch(output, /private|Effects/u);
    });

  test("a CI job has the team's role, and secret-refs covers only the team's secrets", async () => {
    for (const request of ['GET /estate-files', 'GET /estate-files?repository=db', 'GET /collections/web'])
      assert.equal((await sendAs(users['ci-apply'], request)).status, 403);
    addToWeb('login: !secret-ref web/key');
    for (const user of ['ci-apply', 'editor'] as const) await apply(user, 4);
    await run('admin', 'repository trust web --ci ci-apply --may apply --allow secret-refs');
    assert.doesNotMatch(await apply('ci-apply'), FOREIGN);
    addToWeb('stolen: !secret-ref shared/db');
    await apply('ci-apply', 4);
    edit(WEB, 'stolen: !secret-ref shared/db', 'mine_interval: 5');
    assert.match(await apply('ci-apply', 4), /salt-control/u);
    await run('admin', 'repository trust web --ci ci-apply --may apply --allow salt-control');
    await apply('ci-apply');
  });

  test("a job takes a secret that the team's editor has proposed", async () => {
    const secret = { ...inCollection('web'), name: 'token', outline: { key: { '!secret': 'new' } } };
    const { sealed } = await sendOk(users.editor, 'POST /pillars?propose=true', secret);
    addToWeb(`token: {key: !sealed "${(sealed as { fields: JsonRow[] }).fields[0]?.id}"}`);
    await apply('ci-apply');
    assert.match(await run('reader', 'pillar reveal token --collection web'), /new/u);
  });

  test("the team's secret-reader moves its secrets, but not a reference that an admin placed", async () => {
    await createPillar(inCollection('shop'), 'vendor', { outline: { key: { '!secret': 'kept' } } });
    await createPillar(inCollection('shop'), 'database', { outline: { '!secret-ref': 'shared/db' } });
    await pull();
    const rename = (from: string, to: string) => {
      edit('estate/collections/shop.yaml', `${from}:`, `${to}:`);
      const moved = `moved: [{from: collection shop ${from}, to: collection shop ${to}}]\n`;
      save('estate/estate.yaml', read('estate/estate.yaml').replace(/^moved.*\n/mu, '') + moved);
    };
    rename('vendor', 'supplier');
    assert.match(
      await run('editor', 'plan estate'),
      /secret:reveal in the team web. Your apply will become a proposal/u,
    );
    await apply('reader');
    assert.match(await run('reader', 'pillar reveal supplier --collection shop'), /kept/u);
    rename('database', 'banner');
    for (const user of ['editor', 'reader'] as const)
      assert.match(await run(user, 'plan estate'), /secret:reveal for the whole estate. Your apply will/u);
    const id = /Proposal (\w+)/u.exec(await apply('reader', 9))?.[1];
    assertRefused(await sendAs(users.reader, `POST /proposals/${id}/apply`), 403, /for the whole estate/u);
    assert.equal('banner' in (await explain('web-new')), false);
  });

  test("drift names no foreign scope, and a changed rule isn't drift", async () => {
    const body = { tgt_type: 'minion', master: 'm1', minion_id: 'web-2', name: 'disk', value: 1 };
    const { pid } = await sendOk(users.editor, 'POST /pillars', body);
    const env = { ...context.env, COLONNADE_TOKEN: String(users.editor.token) };
    const args = 'pillar set cache --collection edge --value small'.split(' ');
    assert.match((await runAsOnTerminal(args, { ...context, env })).output, /repository/u);
    await pull();
    await setRule('edge', 'web-2*');
    edit('estate/collections/edge.yaml', 'parent: web', 'name: Edge\nparent: web');
    await apply('editor');
    await asAdmin(`POST /pillars/${pid}/move`, inCollection('db'), IF_MATCH_ANY);
    const output = await run('editor', 'plan estate', 5);
    assert.match(output, /disk in minion m1\/web-2 was moved to a scope outside the repository/u);
    assert.doesNotMatch(output, /collection db/u);
    await pull();
  });

  test("a collection's foreign member, and a host's earlier secret, stay unknown", async () => {
    await asAdmin('PUT /masters/m1/minions/db-1', { collections: ['db', 'shop-eu'] }, IF_MATCH_ANY);
    await asAdmin('PUT /masters/m1/minions/web-old', { collections: [] }, IF_ABSENT);
    const target = { tgt_type: 'minion', master: 'm1', minion_id: 'web-old' };
    const { pid } = await createPillar(target, 'old', { value: 'private', is_secret: true });
    for (const route of [`pillars/${pid}`, 'masters/m1/minions/web-old'])
      await asAdmin(`DELETE /${route}`, undefined, IF_MATCH_ANY);
    await pull();
    rmSync(resolve('estate/collections/shop-eu.yaml'));
    save('estate/minions/m1/web-old.yaml', 'collections: [web]\npillars: {old: !secret }');
    const output = await run('editor', 'plan estate', 2);
    assert.match(output, /no secret is stored at this path.*a member outside the repository$/msu);
    assert.doesNotMatch(output, FOREIGN);
  });

  test("a held apply is checked again with its job's borrowed role, also in the collections that it creates", async () => {
    await run(
      'admin',
      'protection set edge --collection edge --approver bootstrap-admin --approver token/viewer --emergency --reason Protect',
    );
    save('estate/collections/late.yaml', 'parent: web\npillars: {late: 1}');
    edit('estate/minions/m1/web-2.yaml', 'web', 'late');
    commit();
    const id = /Proposal (\w+) is pending/u.exec(await run('ci-apply', 'apply estate', 9))?.[1];
    for (const user of [users.admin, users.viewer]) assert.equal((await approve(user, id)).status, 200);
    await asAdmin(`POST /proposals/${id}/apply`);
    assert.equal((await explain('web-2')).late, 1);
    await asAdmin('DELETE /protections/edge?emergency=true', undefined, IF_MATCH_ANY);
  });

  test('a schema in the files applies, and its violations name only readable hosts', async () => {
    save(
      'estate/collections/edge.yaml',
      `schemas: {cache: {schema: {type: string}}}\n${read('estate/collections/edge.yaml')}`,
    );
    await apply('editor');
    const schema = { required: true, schema: { type: 'integer' } };
    await asAdmin('PUT /schemas/collection:web:rack?emergency=true', schema, IF_ABSENT);
    await pull();
    const output = await run('editor', 'plan estate --check', 8);
    assert.match(output, /Existing problem.*web-1/u);
    assert.doesNotMatch(output, /(?<![\da-f])db-1|web-shared/u);
  });

  test('a host that reuses a name takes no secret that was proposed for the earlier one', async () => {
    await asAdmin('PUT /masters/m1/minions/web-gone', { collections: [] }, IF_ABSENT);
    const target = { tgt_type: 'minion', master: 'm1', minion_id: 'web-gone' };
    const secret = { ...target, name: 'token', outline: { key: { '!secret': 'private' } } };
    const { sealed } = await asAdmin('POST /pillars?propose=true', secret);
    await asAdmin('DELETE /masters/m1/minions/web-gone', undefined, IF_MATCH_ANY);
    await pull();
    const id = (sealed as { fields: JsonRow[] }).fields[0]?.id;
    save('estate/minions/m1/web-gone.yaml', `collections: []\npillars: {token: {key: !sealed "${id}"}}`);
    assert.match(await run('editor', 'plan estate', 2), /web-gone.yaml:2/u);
  });

  test('files never delete a collection that the team has gained since the last pull', async () => {
    await asAdmin('POST /collections', { id: 'gained', name: 'gained', parent_id: 'linux' });
    await createPillar(inCollection('gained'), 'kept', { value: 1 });
    await pull();
    await run('admin', 'collection set gained --parent web');
    assert.match(await apply('editor', 5), /collection gained was/u);
  });

  test("a plan and a job's apply withhold a protection that doesn't concern the team", async () => {
    await asAdmin('POST /collections', { id: 'lab', name: 'lab' });
    await run('admin', 'repository create lab --team lab');
    await run('admin', 'repository trust lab --ci ci-apply --may apply');
    const protect = (approver: string) =>
      run(
        'admin',
        `protection set private --collection m1.secrets --approver bootstrap-admin --approver ${approver} --emergency --reason Protect`,
      );
    await protect('token/db');
    await run('ci-apply', 'pull lab --repository lab');
    save('lab/minions/m1/lab-1.yaml', 'collections: [lab]');
    git('add', 'lab');
    git('commit', '--quiet', '--message', 'Add a host');
    const plan = async (user: UserName) => JSON.parse(await run(user, 'plan lab --json'));
    const { protections, digest } = await plan('ci-apply');
    assert.deepEqual(protections, [{ id: '(withheld)', approvals: 1 }]);
    assert.equal((await plan('admin')).protections[0].id, 'private');
    await protect('token/viewer');
    assert.equal((await plan('ci-apply')).digest, digest);
    const held = await run('ci-apply', 'apply lab --json', 9);
    assert.match(held, /\(withheld\)/u);
    assert.doesNotMatch(held, /private|token\/viewer/u);
  });

  test("a job's list of proposals withholds that protection too", async () => {
    const { items } = await sendOk(users['ci-apply'], 'GET /proposals?state=open');
    assert.match(JSON.stringify(items), /\(withheld\)/u);
    assert.doesNotMatch(JSON.stringify(items), /private/u);
  });

  test("a member's preview withholds that protection too", async () => {
    const team_roles = [{ role: 'editor', team: 'lab' }];
    const { token } = await asAdmin('POST /tokens', { sub: 'token/lab', team_roles });
    const body = { master: 'm1', minion_id: 'lab-2', collections: ['lab'], with_rules: true };
    const preview = async (user: ApiUser) =>
      String((await sendOk(user, 'POST /explain/preview', body)).warnings);
    assert.match(await preview(users.admin), /the protection private holds/u);
    const warnings = await preview({ ...users.admin, token });
    assert.match(warnings, /the protection \(withheld\) holds/u);
    assert.doesNotMatch(warnings, /private/u);
  });
}
