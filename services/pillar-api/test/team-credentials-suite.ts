// Tests how tokens, sign-ins and bearer tokens get team roles, and how they lose them.
import assert from 'node:assert/strict';
import { hash, randomBytes, randomUUID } from 'node:crypto';
import { readdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { runAsOnTerminal, runInProcess } from '@colonnade/test-support/cli/in-process';
import { type OidcIssuer, startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { readAuditRecords } from '@colonnade/test-support/pillar-api/harness';
import {
  type ApiUser,
  assertRefused,
  IF_ABSENT,
  IF_MATCH_ANY,
  sendAs,
  sendOk,
  writePillar,
} from '@colonnade/test-support/pillar-api/review-requests';
import { startTeamsWorld, type TeamsWorld } from '@colonnade/test-support/pillar-api/teams';
import { tempDir } from '@colonnade/test-support/temp';

const PUBLIC_URL = 'https://pillars.example';
const VERIFIER = randomBytes(32).toString('base64url');
const WEB_ROLES = ['editor', 'secret-reader'].map((role) => ({ role, team: 'web' }));
const ROLE_LINES = [
  ...WEB_ROLES.map((line) => ({ group: 'web', ...line })),
  { group: 'web-leads', role: 'editor', team: 'web' },
  { group: 'db', role: 'viewer', team: 'db' },
];

/** Runs the tests on the store that `getStoreEnv` configures. */
export function defineTeamCredentialTests(
  getStoreEnv = async (): Promise<Record<string, string>> => ({}),
): void {
  const resources = new AsyncDisposableStack();
  let teams: TeamsWorld;
  let admin: ApiUser;
  let issuer: OidcIssuer;
  let home: string;
  let secretIds: unknown[];

  before(async () => {
    issuer = resources.use(await startOidcIssuer('colonnade'));
    home = resources.use(await tempDir('credentials')).path;
    const OIDC_ROLES_FILE = path.join(home, 'roles.json');
    await writeFile(OIDC_ROLES_FILE, JSON.stringify(ROLE_LINES));
    const bearer = { OIDC_ISSUER: issuer.url, OIDC_AUDIENCE: 'colonnade', OIDC_ROLES_FILE };
    const people = { issuer: issuer.url, client_id: 'colonnade', roles: ROLE_LINES };
    const ci = [{ name: 'web', issuer: issuer.url, claims: { sub: 'job' }, roles: WEB_ROLES }];
    teams = resources.use(
      await startTeamsWorld({ env: { ...(await getStoreEnv()), ...bearer }, signIn: { people, ci } }),
    );
    admin = teams.admin;
    const createSecret = async (id: string) => (await writePillar(admin, id, '', { is_secret: true })).pid;
    secretIds = [await createSecret('web'), await createSecret('db'), await createSecret('linux')];
  });
  after(() => resources.disposeAsync());

  const toUser = (token: unknown): ApiUser => ({ token, url: admin.url });
  const toContext = ({ url, token }: ApiUser) => ({
    cwd: home,
    env: { HOME: home, COLONNADE_URL: url, COLONNADE_TOKEN: String(token) },
  });
  const pipe = (user: ApiUser, line: string) => runInProcess(line.split(' '), toContext(user));
  const runOnTerminal = async (user: ApiUser, line: string) =>
    (await runAsOnTerminal(line.split(' '), toContext(user))).output;
  /** Returns the statuses for the secrets of web, db and their parent. */
  const revealAll = (user: ApiUser) =>
    Promise.all(secretIds.map(async (pid) => (await sendAs(user, `POST /pillars/${pid}/reveal`)).status));
  const listKmsEntries = () => readdir(path.join(teams.world.dir, 'kms', 'team-roles'));

  async function signIn(sub: string, ...groups: string[]) {
    const nonce = hash('sha256', VERIFIER, 'base64url');
    const code = await issuer.sign({ sub, groups, nonce, jti: randomUUID() });
    const body = { callback_url: `${PUBLIC_URL}/console/?code=${code}`, verifier: VERIFIER };
    const { id, token } = await sendOk(toUser(''), 'POST /sign-in', body);
    return { ...toUser(token), id };
  }

  test('`token create --team` limits each role to the team, and the CLI shows that', async () => {
    const line = 'token create token/shop --role editor --role secret-reader --team web --json';
    const { id, token, roles, team_roles } = JSON.parse((await pipe(admin, line)).stdout);
    assert.deepEqual([roles, team_roles], [[], WEB_ROLES]);
    assert.deepEqual(await revealAll(toUser(token)), [200, 403, 403]);
    assert.match(await runOnTerminal(admin, 'token list'), /token\/shop +editor \(team: web\), secret-r/u);
    assert.match((await pipe(admin, 'token list')).stdout, /token\/shop.*"team": ?"web"/u);
    assert.match(await runOnTerminal(toUser(token), 'whoami'), /team web.*minions: m1\/web-\*/iu);
    assert.doesNotMatch((await pipe(admin, 'whoami')).stdout, /team/u);

    assert.ok((await listKmsEntries()).includes(`${id}.json`));
    await sendOk(admin, `DELETE /tokens/${id}`);
    assert.ok(!(await listKmsEntries()).includes(`${id}.json`));
  });

  test('no token is created for an undeclared team, or for a role that teams lack', async () => {
    const body = { sub: 'token/typo', team_roles: [{ role: 'viewer', team: 'wbe' }] };
    assertRefused(await sendAs(admin, 'POST /tokens', body), 422, /wbe is not declared.*teams are web, db/u);
    for (const roles of ['--role admin --role editor', '--scope editor:collections=db']) {
      const { code, stderr } = await pipe(admin, `token create token/typo ${roles} --team web`);
      assert.equal(code, 2);
      assert.match(stderr, /--team needs --role/u);
    }
  });

  test('a token with a team role and a scoped one reveals in both', async () => {
    const scoped_roles = [{ role: 'secret-reader', collections: ['db'] }];
    const body = { sub: 'token/both', scoped_roles, team_roles: WEB_ROLES };
    const { token } = await sendOk(admin, 'POST /tokens', body);
    assert.deepEqual(await revealAll(toUser(token)), [200, 200, 403]);
  });

  test("the console's sign-in has the team roles of the token that it was traded for", async () => {
    const { token } = await teams.createMember('web');
    const response = await fetch(`${admin.url}/console/cookie`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}`, 'colonnade-console': admin.url, origin: admin.url },
    });
    assert.equal(response.status, 204);
    const traded = toUser(/=(col_[^;]+)/u.exec(response.headers.get('set-cookie') ?? '')?.[1]);
    assert.deepEqual(await revealAll(traded), [200, 403, 403]);
    await sendOk(traded, 'DELETE /sign-in');
    assert.deepEqual(await revealAll(traded), [401, 401, 401]);
  });

  test("a person's groups give team roles, which the audit log records", async () => {
    const ann = await signIn('ann', 'web', 'web-leads', 'choir');
    const { roles, scoped_roles, team_roles } = await sendOk(ann, 'GET /whoami');
    assert.deepEqual([roles, scoped_roles, team_roles], [[], [], WEB_ROLES]);
    assert.deepEqual(await revealAll(ann), [200, 403, 403]);
    const { user, annotations } =
      (await readAuditRecords(teams.world.bus)).find(
        (record) => record.user.username === 'ann' && record.requestURI === '/sign-in',
      ) ?? {};
    assert.deepEqual(
      [user?.groups, annotations?.['colonnade/roles'], annotations?.['colonnade/groups']],
      [['editor', 'secret-reader'], 'editor of team web; secret-reader of team web', 'web; web-leads'],
    );
    await sendOk(ann, 'DELETE /sign-in');
    assert.ok(!(await listKmsEntries()).includes(`${ann.id}.json`));
  });

  test('a CI job and a bearer token get team roles, and nothing wider', async () => {
    const proof = await issuer.sign({ sub: 'job', aud: PUBLIC_URL });
    const { token } = await sendOk(toUser(''), 'POST /sign-in', { ci: 'web', token: proof });
    assert.deepEqual(await revealAll(toUser(token)), [200, 403, 403]);
    for (const user of [toUser(token), toUser(await issuer.sign({ sub: 'cy', groups: ['web'] }))])
      assert.deepEqual(
        [(await writePillar(user, 'web')).status, (await writePillar(user, 'db')).status],
        [201, 403],
      );
  });

  test('`login` names the team roles', async () => {
    const stdin = await issuer.sign({ sub: 'job', aud: PUBLIC_URL });
    const args = ['login', '--url', admin.url, '--ci', 'web'];
    const { stdout, stderr } = await runInProcess(args, { cwd: home, env: { HOME: home }, stdin });
    assert.match(stdout + stderr, /Signed in as ci\/web \(editor of team web; secret-reader of team web\)/u);
  });

  test("`health` warns once a team's collection is missing", async () => {
    const readWarnings = async () =>
      ((await sendOk(admin, 'GET /health')).warnings as string[] | undefined)?.filter((text) =>
        /team/u.test(text),
      ) ?? [];
    assert.deepEqual(await readWarnings(), []);
    await sendOk(admin, 'DELETE /collections/monitoring', undefined, IF_MATCH_ANY);
    assert.match(
      String(await readWarnings()),
      /^The team web names the collection monitoring, which does not exist/u,
    );
  });

  // This comes last, because its protection would refuse the other tests' writes.
  test('a sign-in ends when a later one lacks one of its team roles or approver groups', async () => {
    const isLive = async (user: ApiUser) => (await sendAs(user, 'GET /whoami')).status === 200;
    const member = await signIn('bob', 'web');
    const lead = await signIn('bob', 'web', 'web-leads');
    await signIn('bob', 'web');
    assert.deepEqual([await isLive(member), await isLive(lead)], [true, true]);
    await sendOk(admin, 'POST /collections', { id: 'web-prod', name: 'web-prod', parent_id: 'web' });
    const protection = { collection: 'web-prod', approvers: [], approver_groups: ['web-leads'] };
    await sendOk(admin, 'PUT /protections/prod', protection, IF_ABSENT);
    await signIn('bob', 'web');
    assert.deepEqual([await isLive(member), await isLive(lead)], [true, false]);
    await signIn('bob', 'db');
    assert.equal(await isLive(member), false);
  });
}
