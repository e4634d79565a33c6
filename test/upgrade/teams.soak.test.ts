import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { test } from 'node:test';
import { renderExchangeAccounts } from '@colonnade/bus';
import { startService } from '@colonnade/embedded';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import {
  type ApiUser,
  approve,
  assertRefused,
  IF_ABSENT,
  IF_MATCH_ANY,
  propose,
  sendAs,
  sendOk,
  writePillar,
} from '@colonnade/test-support/pillar-api/review-requests';
import { startMerger, startTeamsWorld } from '@colonnade/test-support/pillar-api/teams';
import { installRelease, RELEASES } from '@colonnade/test-support/releases';
import { skipWithout, startTestNats } from '@colonnade/test-support/servers';
import { runInPipe } from '@colonnade/test-support/terminal';

const skip = await skipWithout('nats');
const TEAM_ROLES = ['editor', 'secret-reader'].map((role) => ({ role, team: 'web' }));

test('0.6.0 starts on the state that teams leave, and grants their roles nothing', {
  skip,
  timeout: 600_000,
}, async () => {
  const release = await installRelease(RELEASES['0.6']);
  await using resources = new AsyncDisposableStack();
  const issuer = resources.use(await startOidcIssuer('https://pillars.example'));
  const rule = { name: 'web', issuer: issuer.url, claims: { sub: 'job' } };
  const launches = new Map<string, Parameters<typeof startService>[0]>();
  const teams = resources.use(
    await startTeamsWorld({
      signIn: { ci: [{ ...rule, roles: TEAM_ROLES }] },
      start(options) {
        launches.set(options.name, options);
        return startService(options);
      },
    }),
  );
  const { world, admin } = teams;
  /** Starts a service again on the same state. 0.6.0 gets no SIGN_IN_FILE, because it refuses `teams`. */
  const start = async (name: string, version: 'old' | 'new') => {
    const options = launches.get(name);
    assert.ok(options);
    const { SIGN_IN_FILE: _, ...env } = options.env;
    const old = version === 'old' && { env, main: path.join(release, 'lib', `${name}.cjs`) };
    return resources.use(await startService({ ...options, ...old }));
  };

  const { pid } = await writePillar(admin, 'web', '', { is_secret: true });
  const createToken = (sub: string, roles: string[]) =>
    sendOk(admin, 'POST /tokens', { sub, roles, team_roles: TEAM_ROLES });
  const member = await createToken('member', []);
  const editor = await createToken('editor', ['editor']);
  const job = await sendOk({ ...admin, token: '' }, 'POST /sign-in', {
    ci: 'web',
    token: await issuer.sign({ sub: 'job' }),
  });
  await sendOk({ ...admin, token: member.token }, 'POST /services', { id: 'web-shop', types: [] });
  const enrollment = await sendOk(
    { ...admin, token: member.token },
    'POST /services/web-shop/enrolments',
    {},
  );
  const sendAsEach = async (url: string, send: (user: ApiUser) => Promise<{ status: number }>) =>
    await Promise.all([member, editor, job].map(async ({ token }) => (await send({ url, token })).status));
  const reveal = (user: ApiUser) => sendAs(user, `POST /pillars/${pid}/reveal`);
  assert.deepEqual(await sendAsEach(admin.url, reveal), [200, 200, 200]);

  // The deletion of a collection records the team that held it, and so does a proposal to delete one.
  const minionPath = '/masters/m1/minions/db-1';
  await sendOk(admin, `PUT ${minionPath}`, { collections: ['db'] }, IF_ABSENT);
  const lost = await writePillar(admin, 'db', '', { name: 'lost', is_secret: true });
  for (const record of [`/pillars/${lost.pid}`, minionPath, '/collections/db'])
    await sendOk(admin, `DELETE ${record}`, undefined, IF_MATCH_ANY);
  await sendOk(admin, 'POST /collections', { id: 'db', name: 'db', parent_id: 'linux' });
  await sendOk(admin, 'PUT /review', { enabled: true });
  const proposal = await sendOk(admin, 'DELETE /collections/db?propose=true', undefined, IF_MATCH_ANY);

  // Today's pillar-api allows the reveals, so these refusals are the old crypto-kms's own.
  await world.kms[Symbol.asyncDispose]();
  await world.api[Symbol.asyncDispose]();
  const oldKms = await start('crypto-kms', 'old');
  const mixedApi = await start('pillar-api', 'new');
  const mixedAdmin = { ...admin, url: mixedApi.url };
  assert.equal((await reveal(mixedAdmin)).status, 200);
  for (const status of await sendAsEach(mixedApi.url, reveal))
    assert.ok([401, 403].includes(status), `${status}`);
  const refusal = await sendAs(mixedAdmin, 'POST /tokens', { sub: 'late', team_roles: TEAM_ROLES });
  assertRefused(refusal, 409, /earlier release cannot read team roles: crypto-kms/u);

  await mixedApi[Symbol.asyncDispose]();
  const oldApi = await start('pillar-api', 'old');
  const oldAdmin = { ...admin, url: oldApi.url };
  assert.deepEqual(await sendAsEach(oldApi.url, reveal), [403, 403, 403]);
  assert.deepEqual(await sendAsEach(oldApi.url, (user) => sendAs(user, 'GET /collections')), [403, 200, 403]);
  assert.deepEqual(await sendAsEach(oldApi.url, (user) => writePillar(user, 'web')), [403, 201, 403]);
  assert.equal((await reveal(oldAdmin)).status, 200);
  await sendOk(oldAdmin, 'GET /tokens');
  await sendOk(oldAdmin, `POST /proposals/${proposal.id}/apply`);
  await sendOk(oldAdmin, 'POST /collections', { id: 'db', name: 'db', parent_id: 'linux' });
  await sendOk(oldAdmin, `POST /pillars/${lost.pid}/restore`, { tick: lost.clock }, IF_ABSENT);
  const exposure = await sendOk(oldAdmin, 'GET /exposure?master=m1&minion_id=db-1');
  assert.match(JSON.stringify(exposure), /"name":"lost"/u);
  await sendOk(oldAdmin, `DELETE /services/web-shop/enrolments/${enrollment.id}`);
  await sendOk(oldAdmin, `DELETE /tokens/${editor.id}`);

  await oldApi[Symbol.asyncDispose]();
  await oldKms[Symbol.asyncDispose]();
  await start('crypto-kms', 'new');
  assert.deepEqual(await sendAsEach((await start('pillar-api', 'new')).url, reveal), [200, 401, 200]);
});

test("an admin's 0.6.0 CLI reads an installation that uses teams", {
  skip: await skipWithout('nats', 'redis'),
  timeout: 600_000,
}, async (t) => {
  const cli = path.join(await installRelease(RELEASES['0.6']), 'lib/colonnade.cjs');
  const EXCHANGE_KEY = randomBytes(32).toString('base64url');
  await using exchange = await startTestNats({ configText: renderExchangeAccounts(EXCHANGE_KEY) });
  await using teams = await startTeamsWorld({ env: { EXCHANGE_URL: exchange.url, EXCHANGE_KEY } });
  const { world, admin } = teams;
  await using _ = await startMerger(world);
  const member = await teams.createMember('web');
  const lead = await teams.createMember('web', ['viewer'], 'lead');
  await sendOk(admin, 'PUT /review', { enabled: true });
  await sendOk(admin, 'POST /repositories', { id: 'web', team: 'web' });
  await sendOk(member, 'PUT /masters/m1/minions/web-1', { collections: ['web'] }, IF_ABSENT);
  const subscription = { events: ['pillar.*'] };
  await sendOk(member, 'POST /services', { id: 'web-shop', types: [], subscription });
  const protection = { collection: 'web', approvers: [], approver_groups: ['web'] };
  await sendOk(admin, 'PUT /protections/shop', protection, IF_ABSENT);
  const proposal = String(await propose(member, 'web'));
  assert.equal((await approve(lead, proposal)).status, 200);

  const env = { HOME: world.dir, COLONNADE_URL: admin.url, COLONNADE_TOKEN: world.adminToken };
  for (const [command, expected] of [
    ['token list', /token\/web/u],
    ['repository list', /^web +collection web/mu],
    ['repository get web', /collection web/u],
    ['protection list', /^shop /mu],
    ['protection get shop', /shop/u],
    ['proposal list', /token\/web/u],
    [`proposal get ${proposal}`, /lead/u],
    ['service list', /web-shop/u],
    ['service get web-shop', /web-shop/u],
    ['subscription list', /web-shop/u],
    ['subscription get web-shop', /pillar\.\*/u],
    ['minion list', /web-1/u],
    ['export', /^team: web$/mu],
    ['health', /pillar-merger/u],
  ] as const)
    await t.test(command.replace(proposal, 'ID'), async () => {
      const argv = [process.execPath, cli, ...command.split(' ')] as const;
      const { code, stdout, stderr } = await runInPipe(argv, { env, cwd: world.dir });
      assert.equal(code, 0, stdout + stderr);
      assert.match(stdout, expected);
    });
});
