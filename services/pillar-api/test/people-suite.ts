// Tests who counts as a second person, and what happens to proposals when people lose their access.
import assert from 'node:assert/strict';
import { hash, randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import { runAsOnTerminal, runInProcess } from '../../../packages/cli/test/in-process.ts';
import { tempDir } from '../../../test/support/temp.ts';
import { type OidcIssuer, startOidcIssuer } from './oidc-issuer.ts';
import {
  ANY,
  acknowledge,
  apply,
  approve,
  ask,
  assertRefused,
  createToken,
  NEW,
  ok,
  propose,
  type Row,
  type User,
  write,
} from './reviewers.ts';
import { type ApiWorld, startWorld } from './support.ts';

const PUBLIC_URL = 'https://pillars.example';
const VERIFIER = randomBytes(32).toString('base64url');

/** Runs the tests on the store that `getStoreEnv` configures. */
export function testPeople(getStoreEnv: () => Promise<Record<string, string>>): void {
  const resources = new AsyncDisposableStack();
  let world: ApiWorld;
  let root: User;
  let lead: User;
  let deputy: User;
  let boss: User;
  let editor: User;

  before(async () => {
    world = resources.use(
      await startWorld({ env: { ...(await getStoreEnv()), DENIALS_PER_MINUTE: '1000' } }),
    );
    root = { token: world.adminToken, url: world.api.url };
    await ok(root, 'PUT /review', { enabled: true }, ANY);
    await ok(root, 'POST /collections', { id: 'free', name: 'free' });
    lead = await createToken(root, 'lead', 'viewer');
    deputy = await createToken(root, 'deputy', 'viewer');
    boss = await createToken(root, 'boss', 'admin');
    editor = await createToken(root, 'editor', 'editor');
  });
  after(() => resources.disposeAsync());

  async function protect(id: string, settings: object, admin = root): Promise<void> {
    await ok(admin, 'POST /collections', { id, name: id });
    await ok(admin, `PUT /protections/${id}`, { collection: id, ...settings }, NEW);
  }
  const fetchLastEmergencyId = async () =>
    ((await ok(root, 'GET /proposals?state=overridden')).items as Row[])[0]?.id;
  const fetchHealthText = async () => JSON.stringify(await ask(root, 'GET /health'));

  describe('with API tokens', () => {
    test("a newer token gets none of its creator's standing, unless it has the creator's name", async () => {
      await protect('renewed', { approvers: ['boss', 'lead'], on_call: ['boss'] });
      const id = await propose(editor, 'renewed');
      const renewed = await createToken(boss, 'editor', 'editor');
      assertRefused(await approve(renewed, id), 403, /you are its author/u);
      const dashboard = await createToken(boss, 'dashboard', 'viewer');
      assertRefused(await approve(dashboard, id), 403, /newer than the protection/u);
      assertRefused(await write(renewed, 'renewed', '?emergency=true'), 403, /on call/u);
      assert.equal((await approve(await createToken(boss, 'boss', 'viewer'), id)).status, 200);
    });

    test('a proposal made with a newer token has two authors', async () => {
      await protect('two', { approvers: ['boss', 'lead', 'deputy'] });
      const id = await propose(await createToken(boss, 'lead', 'editor'), 'two');
      for (const user of [boss, lead]) assertRefused(await approve(user, id), 403, /you are its author/u);
      assert.equal((await approve(deputy, id)).status, 200);
    });

    test('each overridden protection needs its own acknowledgment', async () => {
      await protect('prod', { approvers: ['lead'] });
      const spare = await createToken(boss, 'spare', 'viewer');
      await ok(boss, 'PUT /protections/extra', { collection: 'prod', approvers: ['spare'] }, NEW);
      assert.equal((await write(boss, 'prod', '?emergency=true')).status, 201);
      const id = await fetchLastEmergencyId();
      const first = await acknowledge(spare, id);
      assert.deepEqual([first.waiting, first.unacknowledged], [true, ['prod']]);
      assertRefused(await acknowledge(spare, id), 403, /you are its author/u);
      assert.match(await fetchHealthText(), new RegExp(`acknowledge ${id}`, 'u'));
      assert.equal((await acknowledge(lead, id)).waiting, false);
      assert.doesNotMatch(await fetchHealthText(), new RegExp(`acknowledge ${id}`, 'u'));
    });

    test('an approver who was added by an emergency cannot acknowledge it', async () => {
      const older = await createToken(boss, 'older', 'viewer');
      await protect('taken', { approvers: ['lead'] });
      await ok(
        boss,
        'PUT /protections/taken?emergency=true',
        { collection: 'taken', approvers: ['older'] },
        ANY,
      );
      const id = await fetchLastEmergencyId();
      assertRefused(await acknowledge(older, id), 403, /approvers: lead/u);
      assert.equal((await acknowledge(lead, id)).waiting, false);
    });

    test('a token that an unacknowledged emergency added can neither acknowledge nor approve', async () => {
      const settings = { collection: 'bought', approvers: ['lead'] };
      await protect('bought', settings);
      const added = await createToken(boss, 'lead', 'viewer');
      await ok(boss, 'PUT /protections/bought?emergency=true', { ...settings, tokens: [added.id] }, ANY);
      const first = await fetchLastEmergencyId();
      await write(boss, 'bought', '?emergency=true');
      const [second, id] = [await fetchLastEmergencyId(), await propose(editor, 'bought')];
      assertRefused(await acknowledge(added, second), 403, /counts as boss too/u);
      assertRefused(await approve(added, id), 403, new RegExp(`emergency change ${first} edited`, 'u'));
      await acknowledge(lead, first);
      assert.equal((await approve(added, id)).status, 200);
      assert.equal((await acknowledge(added, second)).waiting, false);
    });

    test("a pillar's history cannot be purged while its emergency change is unacknowledged", async () => {
      await protect('evidence', { approvers: ['lead'] });
      const { pid } = await write(boss, 'evidence', '?emergency=true');
      for (const action of ['purge-history', 'purge?emergency=true']) {
        const response = await ask(boss, `POST /pillars/${pid}/${action}`, undefined, ANY);
        assertRefused(response, 409, /not been reviewed/u);
      }
      await acknowledge(lead, await fetchLastEmergencyId());
      await ok(boss, `POST /pillars/${pid}/purge-history`);
    });

    test('changing the saved defaults of a user who is trusted with tasks takes that trust', async () => {
      const tool = await createToken(root, 'tool', 'editor');
      await protect('shipped', { approvers: ['lead'], trusted: ['tool:tasks'] });
      await ok(root, 'POST /tasks/templates', { id: 'ship', name: 'Ship', schema: { type: 'object' } });
      const save = [
        'PUT /tasks/template/ship/defaults',
        { pillars: [{ name: 'version', value: 1 }] },
      ] as const;
      await ok(tool, ...save);
      const { items } = await ok(root, 'POST /pillars/search', { name: 'version' });
      const edit = await ask(editor, `PUT /pillars/${(items as Row[])[0]?.pid}`, { value: 2 }, ANY);
      assertRefused(edit, 409, /held by the protection shipped/u);
      const newer = await createToken(boss, 'tool', 'editor');
      assertRefused(await ask(newer, ...save), 409, /held by the protection shipped/u);
      await ok(editor, ...save);
    });

    test("an editor's emergency is an ordinary write if nothing holds it", async () => {
      const last = await fetchLastEmergencyId();
      assert.equal((await write(editor, 'free', '?emergency=true')).status, 201);
      assert.equal(await fetchLastEmergencyId(), last);
      await ok(root, 'PUT /schemas/collection:free:port', { schema: { type: 'string' } }, NEW);
      await ok(root, 'POST /masters', { id: 'east' });
      await ok(root, 'PUT /masters/east/minions/one', { collections: ['free'] }, NEW);
      assertRefused(await write(editor, 'free', '?emergency=true', { name: 'port' }), 422, /schema/u);
    });

    test('deleting a token closes its proposals and drops its approvals', async () => {
      const [leaver, stolen] = [
        await createToken(root, 'leaver', 'editor'),
        await createToken(root, 'lead', 'viewer'),
      ];
      await protect('left', { approvers: ['lead'] });
      const [leaverProposal, editorProposal] = [await propose(leaver, 'free'), await propose(editor, 'left')];
      assert.equal((await approve(stolen, editorProposal)).status, 200);
      for (const { id } of [leaver, stolen]) await ok(root, `DELETE /tokens/${id}`);

      assertRefused(await apply(await createToken(root, 'leaver', 'editor'), leaverProposal), 409, /closed/u);
      assert.match(
        JSON.stringify((await ok(root, `GET /proposals/${leaverProposal}`)).ended),
        /token was deleted/u,
      );
      assert.deepEqual((await ok(root, `GET /proposals/${editorProposal}`)).approvals, []);
      assertRefused(await apply(editor, editorProposal), 409, /needs 1 approval, and has 0/u);
    });

    test('an author needs the rights to apply, and must still have them', async () => {
      const id = await propose(editor, 'free');
      const viewer = await createToken(root, 'editor', 'viewer');
      assert.equal(((await ok(viewer, `GET /proposals/${id}/effects`)).may as Row).apply, false);
      assertRefused(await apply(viewer, id), 403, /pillar:write/u);
      assert.equal((await apply(editor, id)).state, 'applied');

      await ok(root, 'POST /collections', { id: 'team', name: 'team', parent_id: 'free' });
      const scoped = await createToken(root, 'scoped', { role: 'editor', collections: ['free'] });
      const moved = await propose(scoped, 'team');
      await ok(root, 'PATCH /collections/team', { parent_id: null }, ANY);
      assertRefused(await apply(scoped, moved), 403, /its author, scoped, can no longer make this change/u);
    });

    test('applying a forced proposal that breaks a merge needs the right to force it', async () => {
      await ok(root, 'POST /collections', { id: 'forced', name: 'forced' });
      await ok(root, 'POST /masters', { id: 'west' });
      await ok(root, 'PUT /masters/west/minions/one', { collections: ['forced'] }, NEW);
      const query = '?propose=true&force=true';
      const { id: harmless } = await write(editor, 'forced', query);
      const { id: breaking } = await ok(editor, `POST /pillars${query}`, {
        tgt_type: 'collection',
        collection_id: 'forced',
        name: 'app_broken',
        outline: { '!ref': 'missing' },
      });
      const narrow = await createToken(root, 'editor', { role: 'editor', name_prefixes: ['app_'] });
      assertRefused(await apply(narrow, breaking), 403, /pillar:write for all names/u);
      assert.equal((await apply(narrow, harmless)).state, 'applied');
      assert.equal((await apply(editor, breaking)).state, 'applied');
    });

    test('health reports a protection with too few usable approvers', async () => {
      const soleApprover = await createToken(root, 'only', 'viewer');
      await protect('orphan', { approvers: ['only'] });
      assert.doesNotMatch(await fetchHealthText(), /protection orphan/u);
      await createToken(root, 'only', 'viewer');
      await ok(root, `DELETE /tokens/${soleApprover.id}`);
      assert.match(
        await fetchHealthText(),
        /protection orphan needs 1 approval, but has 0 usable approvers/u,
      );
    });

    test('a protection whose approvers have left can be replaced at once, but the alert stays', async () => {
      const departedApprover = await createToken(root, 'gone', 'viewer');
      await protect('stranded', { approvers: ['gone'] });
      await ok(root, `DELETE /tokens/${departedApprover.id}`);
      await ok(boss, 'PUT /protections/successor', { collection: 'stranded', approvers: ['deputy'] }, NEW);
      await ok(boss, 'DELETE /protections/stranded?emergency=true', undefined, ANY);
      const [emergency, id] = [await fetchLastEmergencyId(), await propose(editor, 'stranded')];
      assertRefused(await apply(editor, id), 409, /successor needs 1 approval/u);
      assert.equal((await approve(deputy, id)).status, 200);
      assert.equal((await apply(editor, id)).state, 'applied');
      assertRefused(await acknowledge(deputy, emergency), 403, /approvers: gone/u);
      assert.match(await fetchHealthText(), new RegExp(`acknowledge ${emergency}`, 'u'));
    });
  });

  describe('with one issuer for sign-ins and bearer tokens', () => {
    let issuer: OidcIssuer;
    let admin: User;

    before(async () => {
      issuer = resources.use(await startOidcIssuer('colonnade'));
      const { path: dir } = resources.use(await tempDir('people'));
      const roles = ['admin', 'editor', 'viewer'].map((role) => ({ group: role, role }));
      const people = { issuer: issuer.url, client_id: 'colonnade', name_claim: 'email', roles };
      const [SIGN_IN_FILE, OIDC_ROLES_FILE] = [path.join(dir, 'sign-in.json'), path.join(dir, 'roles.json')];
      await writeFile(SIGN_IN_FILE, JSON.stringify({ url: PUBLIC_URL, people }));
      await writeFile(OIDC_ROLES_FILE, JSON.stringify(roles));
      const bearer = { OIDC_ISSUER: issuer.url, OIDC_AUDIENCE: 'colonnade', OIDC_ROLES_FILE };
      const env = { ...(await getStoreEnv()), ...bearer, SIGN_IN_FILE, DENIALS_PER_MINUTE: '1000' };
      const oidcWorld = resources.use(await startWorld({ env, kmsEnv: { SIGN_IN_FILE } }));
      admin = { token: oidcWorld.adminToken, url: oidcWorld.api.url };
      await ok(admin, 'PUT /review', { enabled: true }, ANY);
      await protect('prod', { approvers: ['ann', 'bob', 'cy'].map(toEmail) }, admin);
    });

    const toEmail = (name: string) => `${name}@example.com`;
    async function createBearerUser(name: string, role: string, claims = {}): Promise<User> {
      const token = await issuer.sign({ sub: `id-${name}`, groups: [role], jti: randomUUID(), ...claims });
      return { token, url: admin.url };
    }
    async function signIn(name: string, role: string): Promise<User> {
      const claims = {
        email: toEmail(name),
        email_verified: true,
        nonce: hash('sha256', VERIFIER, 'base64url'),
      };
      const callback_url = `${PUBLIC_URL}/console/?code=${(await createBearerUser(name, role, claims)).token}`;
      const { id, token } = await ok({ ...admin, token: '' }, 'POST /sign-in', {
        callback_url,
        verifier: VERIFIER,
      });
      return { id, token, url: admin.url };
    }

    test('a person cannot approve what they proposed with a bearer token', async () => {
      const id = await propose(await createBearerUser('ann', 'editor'), 'prod');
      assertRefused(await approve(await signIn('ann', 'editor'), id), 403, /you are its author/u);
      assert.equal((await approve(await signIn('bob', 'viewer'), id)).status, 200);
    });

    test("a proposal outlives its author's sign-in, but not a newer one with fewer roles", async () => {
      const [author, approver] = [await signIn('di', 'editor'), await signIn('bob', 'viewer')];
      const [first, second] = [await propose(author, 'prod'), await propose(author, 'prod')];
      for (const id of [first, second]) await approve(approver, id);
      await ok(author, 'DELETE /sign-in');
      assert.equal((await apply(approver, first)).state, 'applied');
      await signIn('di', 'viewer');
      assertRefused(await apply(approver, second), 403, /can no longer make this change.*pillar:write/u);
    });

    test('revoking a person ends their bearer tokens, proposals and approvals, and lists their API tokens', async () => {
      const [cy, bearer] = [await signIn('cy', 'admin'), await createBearerUser('cy', 'editor')];
      const tool = await createToken(cy, 'token/tool', 'editor');
      const ownProposals = [
        await propose(cy, 'prod'),
        await propose(bearer, 'prod'),
        await propose(tool, 'prod'),
      ];
      const otherProposal = await propose(await signIn('ed', 'editor'), 'prod');
      assert.equal((await approve(cy, otherProposal)).status, 200);

      const { api_tokens } = await ok(admin, 'POST /revocations', { sub: toEmail('cy') });
      assert.equal((await ask(bearer, 'GET /whoami')).status, 401);
      for (const id of ownProposals) assert.equal((await ok(admin, `GET /proposals/${id}`)).state, 'closed');
      const { state, approvals } = await ok(admin, `GET /proposals/${otherProposal}`);
      assert.deepEqual([state, approvals], ['open', []]);
      assert.deepEqual(
        (api_tokens as Row[]).map(({ id }) => id),
        [tool.id],
      );
    });

    test('the author of a proposal to unseal must still be allowed to reveal the secret', async () => {
      const author = await signIn('ida', 'admin');
      const { pid } = await write(author, 'prod', '?emergency=true', { is_secret: true });
      const { id } = await ok(author, `POST /pillars/${pid}/unseal?propose=true`, undefined, ANY);
      const approver = await signIn('ann', 'admin');
      assert.equal((await approve(approver, id)).status, 200);
      await signIn('ida', 'editor');
      assertRefused(await apply(approver, id), 403, /can no longer make this change.*secret:reveal/u);
    });

    test('deleting a sign-in withdraws more proposals than fit in one transaction', async () => {
      const [author, bob] = [await signIn('jo', 'editor'), await signIn('bob', 'editor')];
      const approved = await propose(author, 'prod');
      assert.equal((await approve(bob, approved)).status, 200);
      for (let i = 0; i < LIMITS.proposalsPerAuthor; i += 1) await propose(bob, 'prod');
      await ok(admin, `DELETE /tokens/${bob.id}`);
      const openProposals = (await ok(admin, 'GET /proposals?state=open')).items as Row[];
      assert.ok(openProposals.every((proposal) => proposal.author !== toEmail('bob')));
      assert.deepEqual(openProposals.find(({ id }) => id === approved)?.approvals, []);
    });

    test("an approval that was in flight during its sender's revocation does not count", async () => {
      const [author, approver] = [await signIn('kim', 'editor'), await signIn('ann', 'viewer')];
      const id = await propose(author, 'prod');
      const headers = { authorization: `Bearer ${approver.token}`, 'content-type': 'application/json' };
      const slowRequest = request(new URL(`/proposals/${id}/approve`, admin.url), {
        method: 'POST',
        headers,
      });
      const pendingResponse = once(slowRequest, 'response');
      slowRequest.write('{');
      const { digest } = await ok(approver, `GET /proposals/${id}/effects`);
      await ok(admin, 'POST /revocations', { sub: toEmail('ann') });
      slowRequest.end(`"digest":"${digest}"}`);
      (await pendingResponse)[0].resume();
      assertRefused(await apply(author, id), 409, /needs 1 approval, and has 0/u);
    });

    test('revocation create names the tokens that still work, and deletes one only if the user agrees', async () => {
      const tool = await createToken(await signIn('hal', 'admin'), 'token/backup', 'viewer');
      const args = ['revocation', 'create', '--user', toEmail('hal')];
      await using home = await tempDir('revoke');
      const env = { HOME: home.path, COLONNADE_URL: admin.url, COLONNADE_TOKEN: String(admin.token) };
      const options = { cwd: home.path, env };
      const { stderr } = await runInProcess(args, options);
      assert.match(stderr, new RegExp(`still works.*colonnade token delete ${tool.id}`, 'u'));
      assert.equal((await ask(tool, 'GET /whoami')).status, 200);
      const { code, output } = await runAsOnTerminal(args, { ...options, typed: 'yes\n' });
      assert.deepEqual([code, (await ask(tool, 'GET /whoami')).status], [0, 401], output);
    });

    test('a revocation finds a bearer token by its email address, or by its ID', async () => {
      const byEmail = await createBearerUser('fay', 'editor', { email: toEmail('fay') });
      await ok(admin, 'POST /revocations', { sub: toEmail('fay') });
      assert.equal((await ask(byEmail, 'GET /whoami')).status, 401);
      const id = await propose(await createBearerUser('gus', 'editor', { jti: 'lost' }), 'prod');
      await ok(admin, 'POST /revocations', { jti: 'lost' });
      assert.equal((await ok(admin, `GET /proposals/${id}`)).state, 'closed');
    });
  });
}
