// People who sign in approve as the members of a group, for as long as they are in it.
import assert from 'node:assert/strict';
import { hash, randomBytes, randomUUID } from 'node:crypto';
import { after, test } from 'node:test';
import { openSqliteStore } from '@colonnade/estate-store';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import {
  type ApiUser,
  apply,
  approve,
  assertRefused,
  IF_ABSENT,
  propose,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { startTeamsWorld } from '@colonnade/test-support/pillar-api/teams';
import { sweepSignIns } from '../src/identity/sign-ins.ts';

const VERIFIER = randomBytes(32).toString('base64url');

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const issuer = resources.use(await startOidcIssuer('colonnade'));
const roles = [
  { group: 'web', role: 'editor', team: 'web' },
  { group: 'contractors', role: 'editor', team: 'web' },
  { group: 'dba', role: 'editor', team: 'db' },
];
const people = { issuer: issuer.url, client_id: 'colonnade', name_claim: 'preferred_username', roles };
const teams = resources.use(await startTeamsWorld({ signIn: { people } }));
const { admin } = teams;

async function signIn(sub: string, ...groups: string[]): Promise<ApiUser> {
  const nonce = hash('sha256', VERIFIER, 'base64url');
  const code = await issuer.sign({ sub, preferred_username: sub, groups, nonce, jti: randomUUID() });
  const body = { callback_url: `https://pillars.example/console/?code=${code}`, verifier: VERIFIER };
  return { ...admin, token: (await sendOk({ ...admin, token: '' }, 'POST /sign-in', body)).token };
}
const protect = (id: string, collection: string, ...approver_groups: string[]) =>
  sendAs(admin, `PUT /protections/${id}`, { collection, approvers: [], approver_groups }, IF_ABSENT);

const tool = await teams.createMember('web');
const saved = await protect('prod', 'web', 'web');
const dev = await signIn('dev', 'web');

test("a member of the group approves, but the team's other people and its tokens don't", async () => {
  assert.deepEqual([saved.status, saved.warnings], [201, undefined]);
  const id = await propose(dev, 'web');
  assertRefused(await approve(dev, id), 403, /you are its author/u);
  assertRefused(await approve(await signIn('temp', 'contractors'), id), 403, /not among its approvers/u);
  assertRefused(await approve(tool, id), 403, /only a person who has signed in/u);
  assertRefused(await sendAs(tool, `POST /proposals/${id}/close`), 403, /only its author or an approver/u);
  assert.equal((await approve(await signIn('lead', 'web'), id)).status, 200);
  assert.equal((await apply(dev, id)).status, 200);
});

test('the approval of someone who has left the group no longer counts, although their role is the same', async () => {
  const id = await propose(dev, 'web');
  assert.equal((await approve(await signIn('leaver', 'web'), id)).status, 200);
  const leaver = await signIn('leaver', 'contractors');
  assertRefused(await apply(dev, id), 409, /needs 1 approval, and has 0.*left its group/u);
  assertRefused(await approve(leaver, id), 403, /not among its approvers: the group web/u);
});

test("signing out neither revives a leaver's approval nor ends a member's", async () => {
  await using store = await openSqliteStore({ path: teams.world.storePath });
  const signOut = async (user: ApiUser) => {
    assert.equal((await sendAs(user, 'DELETE /sign-in')).status, 204);
    await sweepSignIns(store, { trustedNowMs: Date.now });
  };
  const id = await propose(dev, 'web');
  assert.equal((await approve(await signIn('mover', 'web'), id)).status, 200);
  await signOut(await signIn('mover', 'contractors'));
  assertRefused(await apply(dev, id), 409, /needs 1 approval, and has 0.*left its group/u);
  const member = await signIn('member', 'web');
  assert.equal((await approve(member, id)).status, 200);
  await signOut(member);
  assert.equal((await apply(dev, id)).status, 200);
  await sweepSignIns(store, { trustedNowMs: Date.now });
  assert.deepEqual(
    (await store.listTokens()).filter(({ sub }) => sub === 'mover' || sub === 'member'),
    [],
  );
});

test('someone who is refused a sign-in for having no role left loses their approvals', async () => {
  const id = await propose(dev, 'web');
  assert.equal((await approve(await signIn('gone', 'web'), id)).status, 200);
  await assert.rejects(signIn('gone', 'alumni'));
  assertRefused(await apply(dev, id), 409, /needs 1 approval, and has 0/u);
});

test("an unmapped group is refused, and one that can't read the minions is reported", async () => {
  assertRefused(await protect('typo', 'db', 'db'), 422, /no role line.*group db.*contractors, dba, web/u);
  assertRefused(await protect('nobody', 'db'), 422, /name at least one approver/u);
  assert.match(
    String((await protect('locked', 'db', 'web')).warnings),
    /the group web can't see or approve/u,
  );
  const health = JSON.stringify(await sendAs(admin, 'GET /health'));
  assert.match(health, /protection locked needs 1 approval, but has 0/u);
  assert.doesNotMatch(health, /protection prod needs/u);
});
