// Scoped roles get true answers, and admins are warned when they name someone who can't act.
import assert from 'node:assert/strict';
import { hash, randomBytes, randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import { runAsOnTerminal, runInProcess } from '@colonnade/test-support/cli/in-process';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { readAuditRecords, startApiWorld } from '@colonnade/test-support/pillar-api/harness';
import {
  type ApiUser,
  assertRefused,
  createToken,
  IF_ABSENT,
  propose,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';

const PUBLIC_URL = 'https://pillars.example';
const VERIFIER = randomBytes(32).toString('base64url');

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const dir = resources.use(await tempDir('narrow')).path;
const issuer = resources.use(await startOidcIssuer('colonnade'));
const SIGN_IN_FILE = path.join(dir, 'sign-in.json');
const roles = [
  { group: 'staff', role: 'viewer' },
  ...['editor', 'secret-reader'].map((role) => ({ group: 'web', role, collections: ['web'] })),
];
const people = { issuer: issuer.url, client_id: 'colonnade', name_claim: 'preferred_username', roles };
await writeFile(SIGN_IN_FILE, JSON.stringify({ url: PUBLIC_URL, people }));
const world = resources.use(
  await startApiWorld({ env: { SIGN_IN_FILE, DENIALS_PER_MINUTE: '1000' }, kmsEnv: { SIGN_IN_FILE } }),
);
const admin: ApiUser = { token: world.adminToken, url: world.api.url };

async function trySignInWith(claims: object) {
  const nonce = hash('sha256', VERIFIER, 'base64url');
  const code = await issuer.sign({ ...claims, nonce, jti: randomUUID() });
  const body = { callback_url: `${PUBLIC_URL}/console/?code=${code}`, verifier: VERIFIER };
  return await sendAs({ ...admin, token: '' }, 'POST /sign-in', body);
}
const trySignIn = (sub: string, ...groups: string[]) =>
  trySignInWith({ sub, preferred_username: sub, groups });
const signIn = async (sub: string, ...groups: string[]): Promise<ApiUser> => ({
  token: (await trySignIn(sub, ...groups)).token,
  url: admin.url,
});
const toContext = ({ token, url }: ApiUser) => ({
  cwd: dir,
  env: { HOME: dir, COLONNADE_URL: url, COLONNADE_TOKEN: String(token) },
});
const pipe = (user: ApiUser, line: string) => runInProcess(line.split(' '), toContext(user));
const runOnTerminal = async (user: ApiUser, line: string) =>
  (await runAsOnTerminal(line.split(' '), toContext(user))).output;
const isSignedIn = async (user: ApiUser) => (await sendAs(user, 'GET /whoami')).status === 200;

for (const [id, parent_id] of [['linux'], ['web', 'linux'], ['shop', 'web'], ['empty'], ['prod']])
  await sendOk(admin, 'POST /collections', { id, name: id, ...(parent_id && { parent_id }) });
await sendOk(admin, 'POST /masters', { id: 'm1' });
await sendOk(admin, 'PUT /masters/m1/minions/web-1', { collections: ['shop'] }, IF_ABSENT);
const IN_WEB = { tgt_type: 'collection', collection_id: 'web' };
await sendOk(admin, 'POST /pillars', { ...IN_WEB, name: 'nginx', value: 1 });
const dev = await signIn('dev', 'web');
const viewer = await signIn('lead', 'staff');

test('a list says that a scoped role may hide rows, whether or not it does', async () => {
  for (const line of ['pillar reach nginx --collection web', 'pillar used-by nginx', 'pillar used-by none']) {
    const { code, stderr } = await pipe(dev, line);
    assert.deepEqual([code, stderr], [0, 'warning: your scoped role may hide other results\n'], line);
    assert.equal((await pipe(viewer, line)).stderr, '');
  }
  for (const line of ['collection list', 'pillar list', 'pillar deleted', 'minion list', 'proposal list']) {
    assert.equal((await runOnTerminal(dev, line)).match(/scoped role/gu)?.length, 1, line);
    assert.doesNotMatch(await runOnTerminal(viewer, line), /scoped role/u);
  }
  assert.equal((await pipe(dev, 'collection list')).stderr, '');
});

test("a scoped role isn't told that a minion doesn't exist", async () => {
  for (const line of ['explain web-1', 'explain none', 'minion add m1 web-* --collection web']) {
    const { code, stderr } = await pipe(dev, line);
    assert.equal(code, 3);
    assert.match(stderr, /^colonnade: as far as your scoped role can see, no /u);
  }
  assert.match((await pipe(viewer, 'explain none')).stderr, /^colonnade: no master has a minion none/u);
});

test('an empty list of members points to the collections below', async () => {
  assert.match(await runOnTerminal(viewer, 'minion list --collection web'), /below web are shop/u);
  assert.doesNotMatch(await runOnTerminal(viewer, 'minion list --collection empty'), /below/u);
});

test('a refused pull names the scope as the reason', async () => {
  const { code, stderr } = await pipe(dev, 'pull files');
  assert.equal(code, 4, stderr);
  assert.match(stderr, /only within a scope/u);
});

test("a protection warns about users who can't act, and so does health", async () => {
  const { code, stderr } = await pipe(
    admin,
    'protection set prod --collection prod --approver dev --approver web --approver Lead --approver token/bot --on-call lead',
  );
  assert.equal(code, 0, stderr);
  for (const pattern of [
    /warning: dev can't see or approve proposals/u,
    /warning: web is a group/u,
    /warning: nobody is signed in as Lead.*did you mean lead\?/u,
    /warning: token\/bot can't approve/u,
    /warning: lead is on call, but can't write/u,
  ])
    assert.match(stderr, pattern);
  const usable = { collection: 'empty', approvers: ['lead'], on_call: ['dev'] };
  assert.equal((await sendOk(admin, 'PUT /protections/usable', usable, IF_ABSENT)).warnings, undefined);
  await sendOk(admin, 'PUT /protections/locked', { collection: 'linux', approvers: ['dev'] }, IF_ABSENT);
  const health = JSON.stringify(await sendAs(admin, 'GET /health'));
  assert.match(health, /protection locked needs 1 approval, but has 0/u);
  assert.doesNotMatch(health, /protection usable/u);
});

test("a scoped approver learns why they can't see a proposal, but not whether it exists", async () => {
  const id = await propose(await signIn('author', 'web'), 'web');
  const refusal = await sendAs(dev, `GET /proposals/${id}`);
  assertRefused(refusal, 404, /role that can read the whole estate/u);
  assert.equal((await sendAs(dev, 'GET /proposals/000000000000')).detail, refusal.detail);
});

test('a scoped role can ask for the protections and the repository above its collection', async () => {
  await sendOk(admin, 'POST /repositories', { id: 'main', owns: [{ kind: 'collection', id: 'linux' }] });
  const { safeguards } = await sendOk(dev, 'GET /collections/shop?safeguards=show');
  assert.deepEqual({ ...(safeguards as object) }, { protections: ['locked'], repository: 'main' });
  assert.equal((await sendOk(dev, 'GET /collections/shop')).safeguards, undefined);
});

test("a revocation counts the sign-ins, deletes the user's token and warns about an unknown name", async () => {
  const leaver = await signIn('contractor', 'web');
  const tool = await createToken(admin, 'token/contractor', 'viewer');
  assert.equal((await pipe(admin, 'revocation create --user Contractor')).code, 7);
  for (const name of ['contracter', 'contractor@example.com']) {
    const { code, stderr } = await pipe(admin, `revocation create --user ${name}`);
    assert.equal(code, 0);
    assert.match(stderr, /^warning: no sign-in.*did you mean contractor\?$/mu);
    assert.match(stderr, /^Not all of the user's service keys/mu, 'no audit-sink is running');
  }
  assert.ok(await isSignedIn(leaver));
  assert.ok(await isSignedIn(tool));
  const { stdout, stderr } = await pipe(admin, 'revocation create --user contractor');
  assert.deepEqual(stdout.match(/^\w+/gmu), ['ends_at', 'id', 'jti', 'revoked_at', 'sub']);
  assert.match(stderr, new RegExp(`Deleted the API token ${tool.id} of token/contractor`, 'u'));
  assert.equal(await isSignedIn(tool), false);
  assert.doesNotMatch(stderr, /warning/u);
  await signIn('temp', 'web');
  assert.match(await runOnTerminal(admin, 'revocation create --user temp'), /and ended 1 sign-in\n/u);
});

test('a revocation warns of a name that nobody has', async () => {
  const { sign_ins_ended, warnings } = await sendOk(admin, 'POST /revocations', { sub: 'nobody' });
  assert.equal(sign_ins_ended, 0);
  assert.match(String(warnings), /^no sign-in or token names the user nobody/u);
});

test("a demoted person's earlier sign-in ends, even if they have no role left", async () => {
  const first = await signIn('mover', 'web');
  const promoted = await signIn('mover', 'web', 'staff');
  assert.ok(await isSignedIn(first));
  const demoted = await signIn('mover', 'staff');
  assert.deepEqual(await Promise.all([first, promoted, demoted, dev].map(isSignedIn)), [
    false,
    false,
    true,
    true,
  ]);
  assert.equal((await trySignIn('mover')).status, 403);
  assert.equal(await isSignedIn(demoted), false);
});

test('losing every role ends the sign-ins of a person whose subject is too long for the log', async () => {
  const sub = 's'.repeat(255);
  const send = async (...groups: string[]) =>
    await trySignInWith({ sub, preferred_username: 'long', groups });
  const earlier = { token: (await send('web')).token, url: admin.url };
  assert.ok(await isSignedIn(earlier));
  assert.equal((await send()).status, 403);
  assert.equal(await isSignedIn(earlier), false);
});

test("a sign-in's audit record names the person and their roles", async () => {
  const { id } = await trySignIn('named', 'web');
  const findRecord = async () =>
    (await readAuditRecords(world.bus)).find(
      ({ annotations }) => annotations?.['colonnade/location'] === `/tokens/${id}`,
    );
  await waitFor('the record', async () => (await findRecord()) !== undefined);
  const { username, groups } = (await findRecord())?.user ?? {};
  assert.deepEqual([username, groups], ['named', ['editor', 'secret-reader']]);
});
