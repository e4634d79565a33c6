// Tests who counts as a second person, and what happens to proposals when people lose their access.
import assert from 'node:assert/strict';
import { hash, randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import { runAsOnTerminal, runInProcess } from '@colonnade/test-support/cli/in-process';
import { type OidcIssuer, startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { type ApiWorld, startApiWorld } from '@colonnade/test-support/pillar-api/harness';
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
import { tempDir } from '@colonnade/test-support/temp';

const PUBLIC_URL = 'https://pillars.example';
const VERIFIER = randomBytes(32).toString('base64url');

/** Runs the tests on the store that `getStoreEnv` configures. */
export function definePeopleTests(getStoreEnv: () => Promise<Record<string, string>>): void {
  const resources = new AsyncDisposableStack();
  let world: ApiWorld;
  let root: ApiUser;
  let lead: ApiUser;
  let deputy: ApiUser;
  let boss: ApiUser;
  let editor: ApiUser;

  before(async () => {
    world = resources.use(
      await startApiWorld({ env: { ...(await getStoreEnv()), DENIALS_PER_MINUTE: '1000' } }),
    );
    root = { token: world.adminToken, url: world.api.url };
    await sendOk(root, 'POST /collections', { id: 'free', name: 'free' });
    lead = await createToken(root, 'lead', 'viewer');
    deputy = await createToken(root, 'deputy', 'viewer');
    boss = await createToken(root, 'boss', 'admin');
    editor = await createToken(root, 'editor', 'editor');
  });
  after(() => resources.disposeAsync());

  async function protect(id: string, settings: object, admin = root): Promise<void> {
    await sendOk(admin, 'POST /collections', { id, name: id });
    await sendOk(admin, `PUT /protections/${id}`, { collection: id, ...settings }, IF_ABSENT);
  }
  const fetchLastEmergencyId = async () =>
    ((await sendOk(root, 'GET /proposals?state=overridden')).items as JsonRow[])[0]?.id;
  const fetchHealthText = async () => JSON.stringify(await sendAs(root, 'GET /health'));

  describe('with API tokens', () => {
    test("a newer token gets none of its creator's standing, unless it has the creator's name", async () => {
      await protect('renewed', { approvers: ['boss', 'lead'], on_call: ['boss'] });
      const id = await propose(editor, 'renewed');
      const renewed = await createToken(boss, 'editor', 'editor');
      assertRefused(await approve(renewed, id), 403, /you are its author/u);
      const dashboard = await createToken(boss, 'dashboard', 'viewer');
      assertRefused(await approve(dashboard, id), 403, /newer than the protection/u);
      assertRefused(await writePillar(renewed, 'renewed', '?emergency=true'), 403, /on call/u);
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
      await sendOk(boss, 'PUT /protections/extra', { collection: 'prod', approvers: ['spare'] }, IF_ABSENT);
      assert.equal((await writePillar(boss, 'prod', '?emergency=true')).status, 201);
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
      await sendOk(
        boss,
        'PUT /protections/taken?emergency=true',
        { collection: 'taken', approvers: ['older'] },
        IF_MATCH_ANY,
      );
      const id = await fetchLastEmergencyId();
      assertRefused(await acknowledge(older, id), 403, /approvers: lead/u);
      assert.equal((await acknowledge(lead, id)).waiting, false);
    });

    test('a token that an unacknowledged emergency added can neither acknowledge nor approve', async () => {
      const settings = { collection: 'bought', approvers: ['lead'] };
      await protect('bought', settings);
      const added = await createToken(boss, 'lead', 'viewer');
      await sendOk(
        boss,
        'PUT /protections/bought?emergency=true',
        { ...settings, tokens: [added.id] },
        IF_MATCH_ANY,
      );
      const first = await fetchLastEmergencyId();
      await writePillar(boss, 'bought', '?emergency=true');
      const second = await fetchLastEmergencyId();
      const id = await propose(editor, 'bought');
      assertRefused(await acknowledge(added, second), 403, /counts as boss too/u);
      assertRefused(await approve(added, id), 403, new RegExp(`emergency change ${first} edited`, 'u'));
      await acknowledge(lead, first);
      assert.equal((await approve(added, id)).status, 200);
      assert.equal((await acknowledge(added, second)).waiting, false);
    });

    test("a pillar's history cannot be purged while its emergency change is unacknowledged", async () => {
      await protect('evidence', { approvers: ['lead'] });
      const { pid } = await writePillar(boss, 'evidence', '?emergency=true');
      for (const action of ['purge-history', 'purge?emergency=true']) {
        const response = await sendAs(boss, `POST /pillars/${pid}/${action}`, undefined, IF_MATCH_ANY);
        assertRefused(response, 409, /not been reviewed/u);
      }
      await acknowledge(lead, await fetchLastEmergencyId());
      await sendOk(boss, `POST /pillars/${pid}/purge-history`);
    });

    test('changing the saved defaults of a user who is trusted with tasks takes that trust', async () => {
      const tool = await createToken(root, 'tool', 'editor');
      await protect('shipped', { approvers: ['lead'], trusted: ['tool:tasks'] });
      await sendOk(root, 'POST /tasks/templates', { id: 'ship', name: 'Ship', schema: { type: 'object' } });
      const save = [
        'PUT /tasks/template/ship/defaults',
        { pillars: [{ name: 'version', value: 1 }] },
      ] as const;
      await sendOk(tool, ...save);
      const { items } = await sendOk(root, 'POST /pillars/search', { name: 'version' });
      const edit = await sendAs(
        editor,
        `PUT /pillars/${(items as JsonRow[])[0]?.pid}`,
        { value: 2 },
        IF_MATCH_ANY,
      );
      assertRefused(edit, 409, /held by the protection shipped/u);
      const newer = await createToken(boss, 'tool', 'editor');
      assertRefused(await sendAs(newer, ...save), 409, /held by the protection shipped/u);
      await sendOk(editor, ...save);
    });

    test("an editor's emergency is an ordinary write if nothing holds it", async () => {
      const last = await fetchLastEmergencyId();
      assert.equal((await writePillar(editor, 'free', '?emergency=true')).status, 201);
      assert.equal(await fetchLastEmergencyId(), last);
      await sendOk(root, 'PUT /schemas/collection:free:port', { schema: { type: 'string' } }, IF_ABSENT);
      await sendOk(root, 'POST /masters', { id: 'east' });
      await sendOk(root, 'PUT /masters/east/minions/one', { collections: ['free'] }, IF_ABSENT);
      assertRefused(await writePillar(editor, 'free', '?emergency=true', { name: 'port' }), 422, /schema/u);
    });

    test('deleting a token closes its proposals and drops its approvals', async () => {
      const leaver = await createToken(root, 'leaver', 'editor');
      const stolen = await createToken(root, 'lead', 'viewer');
      await protect('left', { approvers: ['lead'] });
      const leaverProposal = await propose(leaver, 'free');
      const editorProposal = await propose(editor, 'left');
      assert.equal((await approve(stolen, editorProposal)).status, 200);
      for (const { id } of [leaver, stolen]) await sendOk(root, `DELETE /tokens/${id}`);

      assertRefused(await apply(await createToken(root, 'leaver', 'editor'), leaverProposal), 409, /closed/u);
      assert.match(
        JSON.stringify((await sendOk(root, `GET /proposals/${leaverProposal}`)).ended),
        /token was deleted/u,
      );
      assert.deepEqual((await sendOk(root, `GET /proposals/${editorProposal}`)).approvals, []);
      assertRefused(await apply(editor, editorProposal), 409, /needs 1 approval, and has 0/u);
    });

    test('an author needs the rights to apply, and must still have them', async () => {
      const id = await propose(editor, 'free');
      const viewer = await createToken(root, 'editor', 'viewer');
      assert.equal(((await sendOk(viewer, `GET /proposals/${id}/effects`)).may as JsonRow).apply, false);
      assertRefused(await apply(viewer, id), 403, /pillar:write/u);
      assert.equal((await apply(editor, id)).state, 'applied');

      await sendOk(root, 'POST /collections', { id: 'team', name: 'team', parent_id: 'free' });
      const scoped = await createToken(root, 'scoped', { role: 'editor', collections: ['free'] });
      const moved = await propose(scoped, 'team');
      await sendOk(root, 'PATCH /collections/team', { parent_id: null }, IF_MATCH_ANY);
      assertRefused(await apply(scoped, moved), 403, /its author, scoped, can no longer make this change/u);
    });

    test('applying a forced proposal that breaks a merge needs the right to force it', async () => {
      await sendOk(root, 'POST /collections', { id: 'forced', name: 'forced' });
      await sendOk(root, 'POST /masters', { id: 'west' });
      await sendOk(root, 'PUT /masters/west/minions/one', { collections: ['forced'] }, IF_ABSENT);
      const query = '?propose=true&force=true';
      const { id: harmless } = await writePillar(editor, 'forced', query);
      const { id: breaking } = await sendOk(editor, `POST /pillars${query}`, {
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
      await sendOk(root, `DELETE /tokens/${soleApprover.id}`);
      assert.match(
        await fetchHealthText(),
        /protection orphan needs 1 approval, but has 0 usable approvers.*protection delete orphan --emergency --reason TEXT/su,
      );
    });

    test('a protection whose approvers have left can be replaced at once, but the alert stays', async () => {
      const departedApprover = await createToken(root, 'gone', 'viewer');
      await protect('stranded', { approvers: ['gone'] });
      await sendOk(root, `DELETE /tokens/${departedApprover.id}`);
      await sendOk(
        boss,
        'PUT /protections/successor',
        { collection: 'stranded', approvers: ['deputy'] },
        IF_ABSENT,
      );
      await sendOk(boss, 'DELETE /protections/stranded?emergency=true', undefined, IF_MATCH_ANY);
      const emergency = await fetchLastEmergencyId();
      const id = await propose(editor, 'stranded');
      assertRefused(await apply(editor, id), 409, /successor needs 1 approval/u);
      assert.equal((await approve(deputy, id)).status, 200);
      assert.equal((await apply(editor, id)).state, 'applied');
      assertRefused(await acknowledge(deputy, emergency), 403, /approvers: gone/u);
      assert.match(await fetchHealthText(), new RegExp(`acknowledge ${emergency}`, 'u'));
    });
  });

  describe('with one issuer for sign-ins and bearer tokens', () => {
    let issuer: OidcIssuer;
    let admin: ApiUser;

    before(async () => {
      issuer = resources.use(await startOidcIssuer('colonnade'));
      const { path: dir } = resources.use(await tempDir('people'));
      const roles = ['admin', 'editor', 'viewer'].map((role) => ({ group: role, role }));
      const people = { issuer: issuer.url, client_id: 'colonnade', name_claim: 'email', roles };
      const SIGN_IN_FILE = path.join(dir, 'sign-in.json');
      const OIDC_ROLES_FILE = path.join(dir, 'roles.json');
      await writeFile(SIGN_IN_FILE, JSON.stringify({ url: PUBLIC_URL, people }));
      await writeFile(OIDC_ROLES_FILE, JSON.stringify(roles));
      const bearer = { OIDC_ISSUER: issuer.url, OIDC_AUDIENCE: 'colonnade', OIDC_ROLES_FILE };
      const env = { ...(await getStoreEnv()), ...bearer, SIGN_IN_FILE, DENIALS_PER_MINUTE: '1000' };
      const oidcWorld = resources.use(await startApiWorld({ env, kmsEnv: { SIGN_IN_FILE } }));
      admin = { token: oidcWorld.adminToken, url: oidcWorld.api.url };
      await protect('prod', { approvers: ['ann', 'bob', 'cy'].map(toEmail) }, admin);
    });

    const toEmail = (name: string) => `${name}@example.com`;
    async function createBearerUser(name: string, role: string, claims = {}): Promise<ApiUser> {
      const token = await issuer.sign({ sub: `id-${name}`, groups: [role], jti: randomUUID(), ...claims });
      return { token, url: admin.url };
    }
    async function signIn(name: string, role: string): Promise<ApiUser> {
      const claims = {
        email: toEmail(name),
        email_verified: true,
        nonce: hash('sha256', VERIFIER, 'base64url'),
      };
      const callback_url = `${PUBLIC_URL}/console/?code=${(await createBearerUser(name, role, claims)).token}`;
      const { id, token } = await sendOk({ ...admin, token: '' }, 'POST /sign-in', {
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
      const author = await signIn('di', 'editor');
      const approver = await signIn('bob', 'viewer');
      const first = await propose(author, 'prod');
      const second = await propose(author, 'prod');
      for (const id of [first, second]) await approve(approver, id);
      await sendOk(author, 'DELETE /sign-in');
      assert.equal((await apply(approver, first)).state, 'applied');
      await signIn('di', 'viewer');
      assertRefused(await apply(approver, second), 403, /can no longer make this change.*pillar:write/u);
    });

    test('revoking a person ends their bearer tokens, proposals and approvals, and lists their API tokens', async () => {
      const cy = await signIn('cy', 'admin');
      const bearer = await createBearerUser('cy', 'editor');
      const tool = await createToken(cy, 'token/tool', 'editor');
      const ownProposals = [
        await propose(cy, 'prod'),
        await propose(bearer, 'prod'),
        await propose(tool, 'prod'),
      ];
      const otherProposal = await propose(await signIn('ed', 'editor'), 'prod');
      assert.equal((await approve(cy, otherProposal)).status, 200);

      const { api_tokens } = await sendOk(admin, 'POST /revocations', { sub: toEmail('cy') });
      assert.equal((await sendAs(bearer, 'GET /whoami')).status, 401);
      for (const id of ownProposals)
        assert.equal((await sendOk(admin, `GET /proposals/${id}`)).state, 'closed');
      const { state, approvals } = await sendOk(admin, `GET /proposals/${otherProposal}`);
      assert.deepEqual([state, approvals], ['open', []]);
      assert.deepEqual(
        (api_tokens as JsonRow[]).map(({ id }) => id),
        [tool.id],
      );
    });

    test('the author of a proposal to unseal must still be allowed to reveal the secret', async () => {
      const author = await signIn('ida', 'admin');
      const { pid } = await writePillar(author, 'prod', '?emergency=true', { is_secret: true });
      const { id } = await sendOk(
        author,
        `POST /pillars/${pid}/unseal?propose=true`,
        undefined,
        IF_MATCH_ANY,
      );
      const approver = await signIn('ann', 'admin');
      assert.equal((await approve(approver, id)).status, 200);
      await signIn('ida', 'editor');
      assertRefused(await apply(approver, id), 403, /can no longer make this change.*secret:reveal/u);
    });

    test('deleting a sign-in withdraws more proposals than fit in one transaction', async () => {
      const author = await signIn('jo', 'editor');
      const bob = await signIn('bob', 'editor');
      const approved = await propose(author, 'prod');
      assert.equal((await approve(bob, approved)).status, 200);
      for (let i = 0; i < LIMITS.proposalsPerAuthor; i += 1) await propose(bob, 'prod');
      await sendOk(admin, `DELETE /tokens/${bob.id}`);
      const openProposals = (await sendOk(admin, 'GET /proposals?state=open')).items as JsonRow[];
      assert.ok(openProposals.every((proposal) => proposal.author !== toEmail('bob')));
      assert.deepEqual(openProposals.find(({ id }) => id === approved)?.approvals, []);
    });

    test("an approval that was in flight during its sender's revocation does not count", async () => {
      const author = await signIn('kim', 'editor');
      const approver = await signIn('ann', 'viewer');
      const id = await propose(author, 'prod');
      const headers = { authorization: `Bearer ${approver.token}`, 'content-type': 'application/json' };
      const slowRequest = request(new URL(`/proposals/${id}/approve`, admin.url), {
        method: 'POST',
        headers,
      });
      const pendingResponse = once(slowRequest, 'response');
      slowRequest.write('{');
      const { digest } = await sendOk(approver, `GET /proposals/${id}/effects`);
      await sendOk(admin, 'POST /revocations', { sub: toEmail('ann') });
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
      assert.equal((await sendAs(tool, 'GET /whoami')).status, 200);
      const { code, output } = await runAsOnTerminal(args, { ...options, typed: 'yes\n' });
      assert.deepEqual([code, (await sendAs(tool, 'GET /whoami')).status], [0, 401], output);
    });

    test('a revocation finds a bearer token by its email address, or by its ID', async () => {
      const byEmail = await createBearerUser('fay', 'editor', { email: toEmail('fay') });
      await sendOk(admin, 'POST /revocations', { sub: toEmail('fay') });
      assert.equal((await sendAs(byEmail, 'GET /whoami')).status, 401);
      const id = await propose(await createBearerUser('gus', 'editor', { jti: 'lost' }), 'prod');
      await sendOk(admin, 'POST /revocations', { jti: 'lost' });
      assert.equal((await sendOk(admin, `GET /proposals/${id}`)).state, 'closed');
    });
  });
}
