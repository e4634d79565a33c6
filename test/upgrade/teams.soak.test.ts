import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { startService } from '@colonnade/embedded';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import {
  type ApiUser,
  assertRefused,
  IF_ABSENT,
  IF_MATCH_ANY,
  sendAs,
  sendOk,
  writePillar,
} from '@colonnade/test-support/pillar-api/review-requests';
import { startTeamsWorld } from '@colonnade/test-support/pillar-api/teams';
import { installRelease, RELEASES } from '@colonnade/test-support/releases';
import { skipWithout } from '@colonnade/test-support/servers';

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
