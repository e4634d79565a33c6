// Everyone who really obtains a secret must be listed by `pillar access`.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { BOOTSTRAP_SUB } from '@colonnade/contracts';
import type { BridgeClient } from '@colonnade/embedded';
import { runAsOnTerminal, runInProcess } from '@colonnade/test-support/cli/in-process';
import { areGenerationsIdle } from '@colonnade/test-support/generations-idle';
import { type OidcIssuer, startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import {
  type ApiUser,
  assertRefused,
  IF_ABSENT,
  IF_MATCH_ANY,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { SAMPLE_TEAMS } from '@colonnade/test-support/pillar-api/teams';
import { startTestRedis } from '@colonnade/test-support/servers';
import { soakTest } from '@colonnade/test-support/soak-test';
import { startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { waitForVetoHook } from '@colonnade/test-support/veto-hook';
import { waitFor } from '@colonnade/test-support/wait-for';
import { stringifyOrdered } from '@colonnade/value';
import { connectAdmin } from '../salt-box/channel.ts';

type Entry = { kind: string; name: string; reason: string; team?: string; token_id?: string };
type List = { count: number; withheld: number; cut: number; entries: Entry[] };
type Access = Record<'readers' | 'minions' | 'masters' | 'editors' | 'by_grains', List> & {
  warnings: string[];
};

const PUBLIC_URL = 'http://localhost';
const VERIFIER = 'v'.repeat(43);
const GROUP_ROLES = [
  { group: 'web', role: 'secret-reader', team: 'web' },
  { group: 'db', role: 'secret-reader', team: 'db' },
  { group: 'typo', role: 'secret-reader', collections: ['wbe'] },
];
const BEARER_ROLES = [
  { group: 'deployers', role: 'editor', name_prefixes: ['spare'] },
  { group: 'keepers', role: 'secret-reader', name_prefixes: ['spare'] },
  { group: 'keepers', role: 'viewer', collections: ['replicas'] },
];
const CI_ROLES = [{ role: 'secret-reader', name_prefixes: ['db_'] }];
const PARENTS = {
  linux: null,
  monitoring: null,
  web: 'linux',
  db: 'linux',
  replica: 'db',
  'm1.secrets': null,
};
const MINIONS = {
  'm1/web-1': ['web'],
  'm1/web-2': ['web', 'monitoring'],
  'm1/db-1': ['db'],
  'm1/db-2': [],
  'm1/other': [],
  'm2/far': ['web'],
};
const HAS_DB_ROLE = { field: 'roles', op: 'eq', value: 'db' };
const RULES = {
  'm1.secrets': { field: 'master', op: 'eq', value: 'm1' },
  replica: { all: [{ field: 'master', op: 'eq', value: 'm1' }, HAS_DB_ROLE] },
  monitoring: {
    all: [
      { field: 'minion_id', op: 'glob', pattern: 'db-*' },
      { not: { field: 'roles', op: 'ne', value: 'db' } },
    ],
  },
};
const inCollection = (collection_id: string) => ({ tgt_type: 'collection', collection_id });
const BASE = { tgt_type: 'root' };
/** Each secret's value is its name between `<` and `>`. */
const SECRETS: Record<string, Record<string, unknown>> = {
  web_key: inCollection('web'),
  db_password: inCollection('db'),
  prod_key: { ...BASE, env: 'prod' },
  host_key: { tgt_type: 'minion', master: 'm1', minion_id: 'web-1' },
  'web/shared': { ...BASE, hidden: true },
  unused: { ...BASE, hidden: true },
  behind_lookup: { ...BASE, hidden: true },
  'colonnade_secret/token': { ...inCollection('m1.secrets'), hidden: true },
};
const TOKENS = {
  reader: { roles: ['secret-reader'] },
  editor: { roles: ['editor'] },
  viewer: { roles: ['viewer'] },
  auditor: { roles: ['auditor'] },
  scoped: { scoped_roles: ['editor', 'secret-reader'].map((role) => ({ role, collections: ['web'] })) },
  web: { team_roles: ['editor', 'secret-reader'].map((role) => ({ role, team: 'web' })) },
  'web-viewer': { team_roles: [{ role: 'viewer', team: 'web' }] },
  db: { team_roles: ['editor', 'secret-reader'].map((role) => ({ role, team: 'db' })) },
  'm1-inventories': { inventories_of: 'm1' },
  'm2-inventories': { inventories_of: 'm2' },
};
const TEMPLATE = { id: 'deploy', name: 'Deploy', schema: { type: 'object' } };
const TASK_SECRET = { name: 'password', value: 'hunter2', is_secret: true };

const getFirst = (pillars: unknown) => (pillars as [{ pid: string; pillarenv: string }])[0];
const listNames = ({ entries }: List) => entries.map(({ name }) => name).sort();
const toMinionPath = (key: string) => `/masters/${key.replace('/', '/minions/')}`;

/** Returns a minion's pillar as text, or nothing if the request is refused. */
async function requestText(bridge: BridgeClient | undefined, minionId: string, pillarenv: unknown) {
  const reply = await bridge?.requestPillar({ minionId, pillarenv: String(pillarenv) });
  return reply?.ok ? stringifyOrdered(reply.pillar) : '';
}

export function definePillarAccessTests(prepareEnv?: () => Promise<Record<string, string>>): void {
  const resources = new AsyncDisposableStack();
  const pids = new Map<string, unknown>();
  const bridges = new Map<string, BridgeClient>();
  const users = {} as Record<keyof typeof TOKENS, ApiUser>;
  /** Everyone who may try to reveal a secret, by the kind and name that the list would show. */
  const callers = new Map<string, ApiUser>();
  let admin: ApiUser;
  let bearerUser: ApiUser;
  let dir: string;
  let sharedWorld: TestStack;

  before(async () => {
    dir = resources.use(await tempDir('access')).path;
    const issuer = resources.use(await startOidcIssuer('colonnade'));
    const SIGN_IN_FILE = path.join(dir, 'sign-in.json');
    const settings = {
      url: PUBLIC_URL,
      teams: SAMPLE_TEAMS,
      people: { issuer: issuer.url, client_id: 'colonnade', roles: GROUP_ROLES },
      ci: [{ name: 'backup', issuer: issuer.url, claims: { sub: 'job' }, roles: CI_ROLES }],
    };
    await writeFile(SIGN_IN_FILE, JSON.stringify(settings), { mode: 0o600 });
    const OIDC_ROLES_FILE = path.join(dir, 'roles.json');
    await writeFile(OIDC_ROLES_FILE, JSON.stringify(BEARER_ROLES));
    const bearer = { OIDC_ISSUER: issuer.url, OIDC_AUDIENCE: 'colonnade', OIDC_ROLES_FILE };
    const env = { ...(await prepareEnv?.()), ...bearer, SIGN_IN_FILE, DENIALS_PER_MINUTE: '10000' };
    const world = resources.use(await startTestStack({ env }));
    sharedWorld = world;
    admin = { url: world.stack.api.url, token: world.stack.secrets.adminToken };
    bridges.set('m1', world.bridge(await world.addMaster('m1', ['prod'])));
    bridges.set('m2', world.bridge(await world.addMaster('m2')));
    await createEstate();
    await createCallers(issuer);
  });
  after(() => resources.disposeAsync());

  async function createEstate() {
    for (const [id, parent_id] of Object.entries(PARENTS))
      await sendOk(admin, 'POST /collections', { id, name: id, parent_id });
    for (const [id, rule] of Object.entries(RULES))
      await sendOk(admin, `PUT /collections/${id}/rule`, rule, IF_MATCH_ANY);
    for (const [key, collections] of Object.entries(MINIONS))
      await sendOk(admin, `PUT ${toMinionPath(key)}`, { collections }, IF_ABSENT);
    for (const [name, target] of Object.entries(SECRETS)) {
      const value = `<${name}>`;
      const content = target.hidden ? { outline: { '!secret': value } } : { value, is_secret: true };
      pids.set(name, (await sendOk(admin, 'POST /pillars', { ...target, name, ...content })).pid);
    }
    const refer = (name: string, to: string, target: object) =>
      sendOk(admin, 'POST /pillars', { ...target, name, outline: { '!secret-ref': to } });
    await refer('link', 'web/shared', { ...BASE, hidden: true });
    await refer('agent', 'link', inCollection('monitoring'));
    await refer('colonnade_secret/alias', 'behind_lookup', { ...inCollection('web'), hidden: true });
    await sendOk(admin, 'POST /pillars', { ...SECRETS.host_key, name: 'web_key', value: 'overridden' });
  }

  async function createCallers(issuer: OidcIssuer) {
    for (const [name, roles] of Object.entries(TOKENS)) {
      const { token } = await sendOk(admin, 'POST /tokens', { sub: `token/${name}`, ...roles });
      users[name as keyof typeof TOKENS] = { ...admin, token };
      callers.set(`token token/${name}`, { ...admin, token });
    }
    const signIn = async (body: object) => ({
      ...admin,
      token: (await sendOk({ ...admin, token: '' }, 'POST /sign-in', body)).token,
    });
    for (const { group } of GROUP_ROLES) {
      const nonce = hash('sha256', VERIFIER, 'base64url');
      const code = await issuer.sign({ sub: `${group}-member`, groups: [group], nonce });
      const user = await signIn({ callback_url: `${PUBLIC_URL}/console/?code=${code}`, verifier: VERIFIER });
      callers.set(`group ${group}`, user).set(`sign_in ${group}-member`, user);
    }
    const token = await issuer.sign({ sub: 'job', aud: PUBLIC_URL });
    callers.set('ci_rule backup', await signIn({ ci: 'backup', token }));
    bearerUser = { ...admin, token: await issuer.sign({ sub: 'bea', groups: ['deployers', 'keepers'] }) };
  }

  const fetchAccess = async (name: string, user = users.auditor) =>
    (await sendOk(user, `GET /pillars/${pids.get(name)}/access`)) as unknown as Access;

  /** Asks for every scope and every lookup, and returns the secrets that the minion got. */
  async function obtainSecrets(key: string): Promise<string[]> {
    const [master = '', minionId = ''] = key.split('/');
    const envs = [
      'auto',
      'base',
      'prod',
      ...Object.keys(PARENTS).map((id) => `collection:${id};user:${BOOTSTRAP_SUB}`),
    ];
    const requests = [
      ...envs.map((pillarenv) => ({ pillarenv })),
      ...['token', 'alias'].map((secret) => ({ pillarenv: 'auto', secret })),
    ];
    const replies = await Promise.all(
      requests.map((request) => bridges.get(master)?.requestPillar({ minionId, ...request })),
    );
    const text = replies.map((reply) => (reply?.ok ? stringifyOrdered(reply.pillar) : '')).join();
    return Object.keys(SECRETS).filter((name) => text.includes(`<${name}>`));
  }

  async function findReceivers(): Promise<(secret: string) => string[]> {
    const obtained = new Map<string, string[]>();
    for (const key of Object.keys(MINIONS)) obtained.set(key, await obtainSecrets(key));
    return (secret) => [...obtained.keys()].filter((key) => obtained.get(key)?.includes(secret)).sort();
  }

  let cachedAnswers: Promise<Map<string, Access>> | undefined;
  const fetchAnswers = () => {
    cachedAnswers ??= Promise.all(
      Object.keys(SECRETS).map(async (name) => [name, await fetchAccess(name)] as const),
    ).then((pairs) => new Map(pairs));
    return cachedAnswers;
  };
  const getAnswer = async (name: string) => (await fetchAnswers()).get(name) as Access;
  const buildCliContext = ({ url, token }: ApiUser) => ({
    cwd: dir,
    env: { HOME: dir, COLONNADE_URL: url, COLONNADE_TOKEN: String(token) },
  });

  test('exactly those who can reveal a secret are listed', async () => {
    const everyRevealer = new Set<string>();
    for (const [name, { readers }] of await fetchAnswers()) {
      const revealers: string[] = [];
      for (const [caller, user] of callers)
        if ((await sendAs(user, `POST /pillars/${pids.get(name)}/reveal`)).value === `<${name}>`)
          revealers.push(caller);
      const listed = readers.entries.map(({ kind, name }) => `${kind} ${name}`);
      assert.deepEqual(listed.filter((caller) => callers.has(caller)).sort(), revealers.sort(), name);
      for (const caller of revealers) everyRevealer.add(caller);
    }
    for (const caller of [
      'group web',
      'sign_in db-member',
      'ci_rule backup',
      'token token/scoped',
      'token token/web',
    ])
      assert.ok(everyRevealer.has(caller), caller);
  });

  test('exactly the minions that get it are listed: directly, under an override, by reference or by lookup', async () => {
    const getReceivers = await findReceivers();
    for (const [name, { minions, masters }] of await fetchAnswers()) {
      const receivers = getReceivers(name);
      assert.deepEqual(listNames(minions), receivers, name);
      assert.equal(receivers.length === 0, name === 'unused', name);
      assert.deepEqual(listNames(masters), [...new Set(receivers.map((key) => key.slice(0, 2)))], name);
    }
    assert.deepEqual((await getAnswer('web/shared')).minions.entries, [
      {
        kind: 'minion',
        name: 'm1/web-2',
        team: 'web',
        reason: 'can request agent in collection monitoring, which refers to it',
      },
    ]);
    const { editors } = await getAnswer('colonnade_secret/token');
    assert.deepEqual(
      editors.entries.filter(({ kind }) => kind === 'pillar_tree').map(({ name }) => name),
      ['m1'],
    );
  });

  test('whoever can add a host to a collection that gets it is listed', async () => {
    const routed = new Set<string>();
    const request = `PUT ${toMinionPath('m1/web-1')}`;
    for (const [name, user] of Object.entries(users))
      for (const collection of ['replica', 'monitoring']) {
        const { status } = await sendAs(user, request, { collections: ['web', collection] }, IF_MATCH_ANY);
        if (status !== 200) continue;
        const secret = collection === 'replica' ? 'db_password' : 'web/shared';
        assert.ok((await obtainSecrets('m1/web-1')).includes(secret));
        assert.ok(
          listNames((await getAnswer(secret)).editors).includes(`token/${name}`),
          `${name}, ${secret}`,
        );
        routed.add(`${name} ${secret}`);
        await sendOk(admin, request, { collections: ['web'] }, IF_MATCH_ANY);
      }
    assert.deepEqual([...routed], ['editor db_password', 'editor web/shared', 'web web/shared']);
    assert.deepEqual(listNames((await getAnswer('db_password')).editors), [
      BOOTSTRAP_SUB,
      'token/db',
      'token/editor',
      'token/m1-inventories',
    ]);
    assert.deepEqual(listNames((await getAnswer('unused')).editors), []);
  });

  test('automatic registration is flagged where a new host could get it, and so is a misspelled collection', async () => {
    const [registration, typo, bearerTypo, ...others] = (await getAnswer('db_password')).warnings;
    assert.match(String(registration), /^unknown minions are registered automatically on m1, so/u);
    assert.equal(
      typo,
      "the group typo has a role for the collection wbe, which doesn't exist; did you mean web?",
    );
    assert.match(String(bearerTypo), /^the group keepers .* replicas, .* did you mean replica\?$/u);
    assert.deepEqual(others, []);
    assert.deepEqual((await getAnswer('web_key')).warnings, [typo, bearerTypo]);
  });

  test('the owning team sees foreign hosts as counts, and everyone else is refused', async () => {
    const access = await fetchAccess('web_key', users['web-viewer']);
    assert.deepEqual(listNames(access.minions), ['m1/web-1', 'm1/web-2']);
    assert.deepEqual([access.minions.count, access.minions.withheld, access.masters.withheld], [3, 1, 1]);
    assert.doesNotMatch(JSON.stringify(access), /far|m2|wbe|token_id/u);
    const { by_grains } = await fetchAccess('db_password', users.db);
    assert.deepEqual([listNames(by_grains), by_grains.withheld], [['m1/db-2'], 3]);
    for (const [user, name] of [
      ['db', 'web_key'],
      ['web', 'prod_key'],
      ['web', 'colonnade_secret/token'],
      ['reader', 'web_key'],
      ['editor', 'web_key'],
    ] as const)
      assertRefused(
        await sendAs(users[user], `GET /pillars/${pids.get(name)}/access`),
        403,
        /auditor.*team/u,
      );
    assert.equal((await sendAs(users.scoped, `GET /pillars/${pids.get('web_key')}/access`)).status, 403);
  });

  test('a team that gets it through a shared host is named to auditors, and counted for the owner', async () => {
    const share = (collections: string[]) =>
      sendOk(admin, `PUT ${toMinionPath('m1/web-1')}`, { collections }, IF_MATCH_ANY);
    const pickWarnings = ({ warnings }: Access) => warnings.filter((text) => /control/u.test(text));
    await share(['web', 'db']);
    const answers = await Promise.all(
      [users.auditor, users.db].map((user) => fetchAccess('db_password', user)),
    );
    await share(['web']);
    assert.deepEqual(answers.map(pickWarnings), [
      ['the team web can obtain it too, because it controls 1 minion that can request it'],
      ['another team can obtain it too, because it controls 1 minion that can request it'],
    ]);
    assert.deepEqual(pickWarnings(await getAnswer('prod_key')), [
      'the teams db, web can obtain it too, because they control 4 minions that can request it',
    ]);
    for (const name of ['db_password', 'web_key', 'host_key'])
      assert.deepEqual(pickWarnings(await getAnswer(name)), [], name);
  });

  test('the CLI prints the lists for a person, and one table for a script', async () => {
    const args = ['pillar', 'access', 'db_password', '--collection', 'db'];
    const [{ output }, piped] = await Promise.all([
      runAsOnTerminal(args, buildCliContext(users.db)),
      runInProcess(args, buildCliContext(users.db)),
    ]);
    assert.match(output, /group +db +secret-reader in the team db\n/u);
    assert.match(
      output,
      /own grains: 4\n.*\nminion +m1\/db-2 \(team db\) +could match the rule of replica\n3 outside/u,
    );
    assert.match(piped.stdout, /^by_grains +minion +m1\/db-2 +- +db +could match/mu);
    assert.match(piped.stderr, /by_grains: 3 outside your team/u);
    assert.equal(piped.code, 0);
  });

  test('the preview of a rule on grains warns on standard error, but saving the rule does not', async () => {
    const run = (verb: string, rule: object) =>
      runInProcess(['collection', 'rule', verb, 'replica', '--file', '-'], {
        ...buildCliContext(admin),
        stdin: JSON.stringify(rule),
      });
    const { code, stdout, stderr } = await run('preview', RULES.replica);
    assert.match(
      stderr,
      /could join replica by changing its own grains, and get the secrets in db_password\. .*master and minion_id/u,
    );
    assert.doesNotMatch(stdout, /grains|warning/u);
    assert.equal(code, 0);
    const set = await run('set', RULES.replica);
    assert.equal(set.code, 0);
    assert.doesNotMatch(set.stdout + set.stderr, /own grains/u);
    for (const rule of [RULES.monitoring, RULES['m1.secrets']])
      assert.equal((await run('preview', rule)).stderr, '');
    const saved = await sendOk(admin, 'PUT /collections/replica/rule', RULES.replica, IF_MATCH_ANY);
    assert.equal(saved.warnings, undefined);
    assert.doesNotMatch(JSON.stringify(await sendOk(admin, 'GET /health')), /own grains/u);
  });

  test('exactly the hosts that get it by changing their grains were listed', async () => {
    const answers = await fetchAnswers();
    for (const key of Object.keys(MINIONS)) {
      const [master, minion_id] = key.split('/');
      const sender = users[master === 'm1' ? 'm1-inventories' : 'm2-inventories'];
      await sendOk(sender, 'POST /inventories', { master, minion_id, roles: ['db'] });
    }
    const getReceivers = await findReceivers();
    for (const [name, { minions, by_grains }] of answers)
      assert.deepEqual([...listNames(minions), ...listNames(by_grains)].sort(), getReceivers(name), name);
    assert.equal(answers.get('db_password')?.by_grains.count, 4);
    assert.equal(answers.get('web/shared')?.by_grains.count, 2);
  });

  test("a repository's CI is listed for the secrets that it could route", async () => {
    const trust = (ci: string) => [{ ci, may: 'apply', allow: [] }];
    await sendOk(admin, 'POST /repositories', { id: 'web', team: 'web', trusts: trust('web-ci') });
    const owns = [{ kind: 'collection', id: 'db' }];
    await sendOk(admin, 'POST /repositories', { id: 'db', owns, trusts: trust('db-ci') });
    const listJobs = async (name: string) =>
      listNames((await fetchAccess(name)).editors).filter((editor) => editor.endsWith('-ci'));
    assert.deepEqual(await Promise.all(['web_key', 'db_password'].map(listJobs)), [['web-ci'], ['db-ci']]);
  });

  test("a bearer token's group can't reveal a secret, but is listed because it can deliver it", async () => {
    const secret = { ...BASE, name: 'spare', hidden: true, outline: { '!secret': '<spare>' } };
    const { pid } = await sendOk(admin, 'POST /pillars', secret);
    pids.set('spare', pid);
    const { readers, minions, editors } = await fetchAccess('spare');
    assert.equal((await sendAs(bearerUser, `POST /pillars/${pid}/reveal`)).status, 403);
    const copy = { ...SECRETS.host_key, name: 'spare_copy', outline: { '!secret-ref': 'spare' } };
    await sendOk(bearerUser, 'POST /pillars', copy);
    assert.match(await requestText(bridges.get('m1'), 'web-1', 'auto'), /<spare>/u);
    assert.deepEqual([minions.count, listNames(readers).includes('keepers')], [0, false]);
    assert.deepEqual(listNames(editors), ['keepers']);
  });

  test("a task's secret is listed for its targets until it ends, and a template's for no minion", async () => {
    await sendOk(admin, 'POST /tasks/templates', TEMPLATE);
    const task = await sendOk(admin, 'POST /tasks', {
      tpl_id: TEMPLATE.id,
      minions: [{ master: 'm1', minion_id: 'web-1' }],
      collections: ['monitoring'],
      pillars: [TASK_SECRET],
      save_as_defaults: true,
    });
    const defaults = await sendOk(admin, `GET /tasks/template/${TEMPLATE.id}/defaults`);
    pids.set('task', getFirst(task.pillars).pid).set('template', getFirst(defaults.items).pid);
    const listReceivers = async (pillarenv: unknown) => {
      const receivers: string[] = [];
      for (const key of Object.keys(MINIONS)) {
        const [master = '', id = ''] = key.split('/');
        if ((await requestText(bridges.get(master), id, pillarenv)).includes('hunter2')) receivers.push(key);
      }
      return receivers.sort();
    };
    const [ofTask, ofTemplate] = await Promise.all([fetchAccess('task'), fetchAccess('template')]);
    assert.deepEqual(listNames(ofTask.minions), await listReceivers(task.pillarenv));
    assert.deepEqual(listNames(ofTask.minions), ['m1/db-1', 'm1/db-2', 'm1/web-1', 'm1/web-2']);
    assert.match(String(ofTask.warnings), /the task's identity can read it/u);
    assert.deepEqual(await listReceivers(getFirst(defaults.items).pillarenv), []);
    assert.equal(ofTemplate.minions.count, 0);
    assert.match(String(ofTemplate.warnings), /the identity of each task .* can read it/u);
    for (const { readers } of [ofTask, ofTemplate])
      assert.deepEqual(listNames(readers), [BOOTSTRAP_SUB, 'token/reader']);
    await sendOk(admin, `POST /tasks/${task.id}/state`, { state: 'succeeded' });
    assert.deepEqual(
      [await listReceivers(task.pillarenv), (await fetchAccess('task')).minions.count],
      [[], 0],
    );
  });

  test("a task's secret stays with the team whose collection it named, even if the ID is reused", async () => {
    await sendOk(admin, 'POST /collections', { id: 'reused', name: 'reused', parent_id: 'db' });
    const body = { tpl_id: TEMPLATE.id, collections: ['reused'], pillars: [TASK_SECRET] };
    const task = await sendOk(admin, 'POST /tasks', body);
    pids.set('orphan', getFirst(task.pillars).pid);
    await sendOk(admin, `POST /tasks/${task.id}/state`, { state: 'succeeded' });
    const listTeams = async () =>
      listNames((await fetchAccess('orphan')).readers).filter((name) => /^token\/(?:db|web)$/u.test(name));
    assert.deepEqual(await listTeams(), ['token/db']);
    await sendOk(admin, 'DELETE /collections/reused', undefined, IF_MATCH_ANY);
    assert.deepEqual(await listTeams(), ['token/db']);
    await sendOk(admin, 'POST /collections', { id: 'reused', name: 'reused', parent_id: 'web' });
    assert.deepEqual(await listTeams(), ['token/db']);
    const ask = async (name: 'db' | 'web') =>
      (await sendAs(users[name], `GET /pillars/${pids.get('orphan')}/access`)).status;
    assert.deepEqual([await ask('db'), await ask('web')], [200, 403]);
    await sendOk(admin, 'DELETE /collections/reused', undefined, IF_MATCH_ANY);
  });

  test("a team's editor is listed for the lookup secrets that any new host gets", async () => {
    await sendOk(users.web, `PUT ${toMinionPath('m1/web-3')}`, { collections: [] }, IF_ABSENT);
    assert.ok((await obtainSecrets('m1/web-3')).includes('colonnade_secret/token'));
    const editors = listNames((await getAnswer('colonnade_secret/token')).editors);
    assert.ok(editors.includes('token/web'), String(editors));
  });

  test('the pillar tree is listed for whatever a lookup can deliver', async () => {
    const listTrees = async (name: string) =>
      (await fetchAccess(name)).editors.entries.flatMap(({ kind, name }) =>
        kind === 'pillar_tree' ? name : [],
      );
    const lookUp = async (secret: string, outline: object) => {
      await sendOk(admin, 'POST /pillars', {
        ...inCollection('db'),
        name: `colonnade_secret/${secret}`,
        outline,
      });
      const reply = await bridges.get('m1')?.requestPillar({ minionId: 'db-1', pillarenv: 'auto', secret });
      assert.ok(reply?.ok);
      return stringifyOrdered(reply.pillar);
    };
    assert.deepEqual(await listTrees('db_password'), []);
    assert.match(await lookUp('dsn', { '!secret-ref': 'db_password' }), /<db_password>/u);
    assert.deepEqual(await listTrees('db_password'), ['m1']);

    await lookUp('own', { '!generate': { type: 'password', per: 'minion' } });
    const filter = { scopes: ['minion_id:db-1;master:m1'], name_prefix: 'generated/' };
    pids.set('generated', getFirst((await sendOk(admin, 'POST /pillars/search', filter)).items).pid);
    assert.deepEqual(await listTrees('generated'), ['m1']);
  });

  test('a host that the hooks keep on its last accepted pillar is listed until they accept the change', async (t) => {
    const { api, stack } = sharedWorld;
    const wait = { limitMs: 120_000, everyMs: 200 };
    const hook = path.join(stack.hooksDir, 'policy-generation-node-ready', '10-check');
    t.after(() => rm(hook, { force: true }));
    await writeFile(hook, '#!/bin/sh\n', { mode: 0o755 });
    await waitForVetoHook(api);
    await waitFor('the generations', () => areGenerationsIdle(api), wait);
    await writeFile(hook, '#!/bin/sh\nexit 1\n');
    const isServed = async () =>
      (await requestText(bridges.get('m1'), 'web-2', 'auto')).includes('<web_key>');
    const findEntry = async (name: string) =>
      (await fetchAccess(name)).minions.entries.find((entry) => entry.name === 'm1/web-2');
    await sendOk(admin, `PUT ${toMinionPath('m1/web-2')}?force=true`, { collections: [] }, IF_MATCH_ANY);
    assert.match(String((await findEntry('web_key'))?.reason), /last accepted pillar, which has this value/u);
    const isRejected = async () =>
      (await sendOk(admin, `GET ${toMinionPath('m1/web-2')}`)).rejected_by_generation;
    await waitFor('the veto', async () => Boolean(await isRejected()), wait);
    assert.ok(await isServed());
    assert.deepEqual(listNames((await fetchAccess('web_key')).minions), ['m1/web-1', 'm1/web-2', 'm2/far']);
    assert.ok(await findEntry('web/shared'), 'through a reference');
    assert.equal(await findEntry('behind_lookup'), undefined, 'lookups are live');

    await writeFile(hook, '#!/bin/sh\n');
    await sendOk(admin, 'POST /generations');
    await waitFor('the acceptance', async () => !(await isRejected()), wait);
    assert.deepEqual([await isServed(), await findEntry('web_key')], [false, undefined]);
  });

  soakTest('a long list is cut, and says so', async () => {
    const lines = Array.from({ length: 1000 }, (_, i) =>
      JSON.stringify({ kind: 'minion', master: 'm2', id: `host-${i}`, collections: ['web'] }),
    );
    await writeFile(path.join(dir, 'hosts.ndjson'), lines.join('\n'));
    const imported = await runInProcess(['import', 'hosts.ndjson', '--yes'], buildCliContext(admin));
    assert.equal(imported.code, 0, imported.stderr);
    const { count, cut, entries } = (await fetchAccess('web_key')).minions;
    // The other two are m1/web-1 and m2/far, since m1/web-2 has left the collection.
    assert.deepEqual([count, cut, entries.length], [1002, 2, 1000]);
  });

  soakTest('with PILLARENV_POLICY=trust, every minion gets it and is listed', async () => {
    await using world = await startTestStack({ env: { PILLARENV_POLICY: 'trust' } });
    const user = { url: world.stack.api.url, token: world.stack.secrets.adminToken };
    const bridge = world.bridge(await world.addMaster('m1'));
    const { pillarenv } = await sendOk(user, 'POST /collections', { id: 'db', name: 'db' });
    const secret = { ...inCollection('db'), name: 'password', value: 'hunter2', is_secret: true };
    const { pid } = await sendOk(user, 'POST /pillars', secret);
    assert.match(await requestText(bridge, 'other', pillarenv), /hunter2/u);
    const access = (await sendOk(user, `GET /pillars/${pid}/access`)) as unknown as Access;
    assert.deepEqual(listNames(access.minions), ['m1/other']);
    assert.match(String(access.warnings), /has PILLARENV_POLICY=trust/u);

    await sendOk(user, 'POST /tasks/templates', TEMPLATE);
    const body = { tpl_id: TEMPLATE.id, collections: ['db'], pillars: [TASK_SECRET] };
    const task = await sendOk(user, 'POST /tasks', body);
    await sendOk(user, `POST /tasks/${task.id}/state`, { state: 'succeeded' });
    assert.match(await requestText(bridge, 'other', task.pillarenv), /hunter2/u);
    const ended = await sendOk(user, `GET /pillars/${getFirst(task.pillars).pid}/access`);
    assert.deepEqual(listNames(ended.minions as List), ['m1/other']);
  });

  soakTest('the Salt.Box channel is flagged, even if the merger may not count its subscribers', async () => {
    await using redis = await startTestRedis();
    using cleanup = new DisposableStack();
    const client = cleanup.adopt(connectAdmin(redis), (opened) => opened.disconnect());
    await client.acl('SETUSER', 'merger', 'on', '>password', '+@all', '-pubsub', '~*', '&*');
    await using tokens = await tempDir('salt-box-tokens');
    const env = {
      SALT_BOX_REDIS_URL: `redis://${redis.host}:${redis.port}`,
      SALT_BOX_REDIS_USER: 'merger',
      SALT_BOX_REDIS_PASSWORD: 'password',
      SALT_BOX_TOKENS_DIR: tokens.path,
    };
    await using world = await startTestStack({ env });
    await waitFor('the subscription', async () => (await client.pubsub('CHANNELS')).length > 0);
    const user = { url: world.stack.api.url, token: world.stack.secrets.adminToken };
    const { pid } = await sendOk(user, 'POST /pillars', { ...BASE, ...TASK_SECRET });
    const { warnings } = await sendOk(user, `GET /pillars/${pid}/access`);
    assert.match(String(warnings), /the Salt\.Box channel is on/u);
  });
}
