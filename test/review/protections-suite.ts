import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { appendFileSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import type { BridgeClient } from '@colonnade/embedded';
import {
  createBundledCli,
  getStackEnv,
  type TestCli,
  writePrivateFile,
} from '@colonnade/test-support/cli/harness';
import { openShell, splitWords } from '@colonnade/test-support/cli/shell';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { sendPlain, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';

const SECRET = 'correct-horse-battery';
const AUDIENCE = 'https://pillars.example';
const PROTECT_PROD =
  'protection set prod --collection prod --approver lead --approver deputy --trust tool --on-call night';
const USERS = { lead: 'editor', deputy: 'viewer', author: 'editor', night: 'editor', tool: 'editor' };

type Row = Record<string, unknown>;

/** Tests protections and proposals on the store that `getStoreEnv` configures. Each test continues from the previous one. */
export function testProtections(getStoreEnv: () => Promise<Record<string, string>>): void {
  const resources = new AsyncDisposableStack();
  const tokens = new Map<string, string>();
  let world: TestStack;
  let cli: TestCli;
  let bridge: BridgeClient;
  let platform: Awaited<ReturnType<typeof startOidcIssuer>>;
  let ntp: string;

  before(async () => {
    platform = resources.use(await startOidcIssuer(AUDIENCE));
    const signIn = {
      url: AUDIENCE,
      ci: [{ name: 'estate', claims: { project_id: '42' }, issuer: platform.url, roles: [] }],
    };
    const SIGN_IN_FILE = await writePrivateFile(
      resources.use(await tempDir('protections')).path,
      'sign-in.json',
      JSON.stringify(signIn),
    );
    world = resources.use(await startTestStack({ env: { ...(await getStoreEnv()), SIGN_IN_FILE } }));
    cli = resources.use(await createBundledCli(getStackEnv(world)));
    await openShell(cli);
    bridge = world.bridge(await world.addMaster('m1'));
    tokens.set('admin', world.stack.secrets.adminToken);
    for (const [sub, role] of Object.entries(USERS)) await addToken(sub, sub, role);
    await change('admin', 'PUT /masters/m1', { envs: ['live'], on_unknown_minion: 'register' });
    await callApi('admin', 'POST /masters', { id: 'm2', envs: ['dev'] });
    const write = createEstateWriter(world.api);
    await write.minion('m2', 'test-1', []);
    for (const [id, parent] of [
      ['all'],
      ['prod', 'all'],
      ['web', 'prod'],
      ['test', 'all'],
      ['linux'],
      ['bsd'],
    ])
      await write.collection(id as string, parent);
    await setRule('web', { field: 'minion_id', op: 'glob', pattern: 'web-*' });
    await setRule('bsd', { field: 'os.name', op: 'eq', value: 'FreeBSD' });
    await write.minion('m1', 'web-1', ['linux']);
    await write.minion('m1', 'test-1', ['test']);
    ({ pid: ntp } = await write.pillar({ tgt_type: 'root' }, 'ntp', 'old.example'));
    assert.match(
      await run('admin', 'protection set prod --root --approver laed', 7),
      /no token is named laed/u,
    );
    assert.match(await run('admin', PROTECT_PROD), /Token \w+ \(created by \S+\) counts as lead/u);
  });
  after(() => resources.disposeAsync());

  async function callApi(
    user: string,
    request: string,
    body?: unknown,
    extraHeaders: Record<string, string> = {},
  ) {
    const [method = '', url = ''] = request.split(' ');
    const headers = {
      authorization: `Bearer ${tokens.get(user)}`,
      'colonnade-reason': 'Why',
      ...extraHeaders,
    };
    const response = await sendPlain(world.api, method, url, body, headers);
    assert.ok(!JSON.stringify(toPlainBody(response)).includes(SECRET), request);
    return { ...toPlainBody(response), status: response.status } as Row & { status: number };
  }
  const change = (user: string, request: string, body?: unknown) =>
    callApi(user, request, body, { 'if-match': '*' });
  const setRule = (id: string, rule: object, query = '') =>
    change('admin', `PUT /collections/${id}/rule${query}`, rule);
  const addPillar = (user: string, target: object, name: string, query = '') =>
    callApi(user, `POST /pillars${query}`, { ...target, name, value: 1 });
  async function addToken(user: string, sub: string, role: string, creator = 'admin'): Promise<string> {
    const { id, token } = await callApi(creator, 'POST /tokens', { sub, roles: [role] });
    tokens.set(user, String(token));
    return String(id);
  }
  async function run(user: string, line: string, code = 0, stdin?: string): Promise<string> {
    const env = {
      COLONNADE_TOKEN_FILE: await writePrivateFile(cli.dir, `${user}.token`, tokens.get(user) ?? ''),
    };
    const { code: exitCode, stdout, stderr } = await cli.pipe(splitWords(line), { env, stdin });
    assert.equal(exitCode, code, `${line}\n${stdout}${stderr}`);
    assert.ok(!(stdout + stderr).includes(SECRET), line);
    return stdout + stderr;
  }
  const extractProposalId = (text: string) => /Proposal (\w+) is pending/u.exec(text)?.[1];
  const fetchPlan = (id: unknown) => callApi('lead', `GET /proposals/${id}/effects`);
  const approve = async (user: string, id: unknown) =>
    await callApi(user, `POST /proposals/${id}/approve`, { digest: (await fetchPlan(id)).digest });
  const apply = (user: string, id: unknown) => callApi(user, `POST /proposals/${id}/apply`);
  async function approveAndApply(id: unknown, approver = 'lead'): Promise<void> {
    assert.equal((await approve(approver, id)).status, 200);
    const applied = await apply(approver, id);
    assert.equal(applied.state, 'applied', JSON.stringify(applied));
  }
  async function fetchPillar(minionId: string): Promise<Row> {
    const reply = await bridge.requestPillar({ minionId, pillarenv: 'auto' });
    assert.ok(reply.ok, reply.ok ? '' : reply.error.message);
    return toPlain(reply.pillar) as Row;
  }
  const collectionTarget = (collection_id: string) => ({ tgt_type: 'collection', collection_id });
  const minionTarget = (minion_id: string) => ({ tgt_type: 'minion', master: 'm1', minion_id });
  const isHeld = ({ status, field }: Row) => status === 409 && field === 'protection';

  test('a protection holds changes that can affect its minions, and nothing else', async () => {
    const register = (id: string, collections: string[]) =>
      callApi('admin', `PUT /masters/m1/minions/${id}`, { collections }, { 'if-none-match': '*' });
    const setMasterEnvs = (envs: string[]) =>
      change('admin', 'PUT /masters/m1', { envs, on_unknown_minion: 'register' });
    const writes: Record<string, [isHeld: boolean, write: () => Promise<Row>]> = {
      base: [true, () => addPillar('admin', { tgt_type: 'root' }, 'a')],
      'an environment of their master': [
        true,
        () => addPillar('admin', { tgt_type: 'root', env: 'live' }, 'a'),
      ],
      'an environment of another master': [
        false,
        () => addPillar('admin', { tgt_type: 'root', env: 'dev' }, 'a'),
      ],
      'a schema': [
        true,
        () => callApi('admin', 'PUT /schemas/root:a', { schema: {} }, { 'if-none-match': '*' }),
      ],
      'the environments of their master': [true, () => setMasterEnvs(['dev'])],
      'a token of their master': [false, () => callApi('admin', 'POST /masters/m1/tokens')],
      'the collection': [true, () => addPillar('admin', collectionTarget('prod'), 'a')],
      'one above': [true, () => addPillar('admin', collectionTarget('all'), 'a')],
      'one below': [true, () => addPillar('admin', collectionTarget('web'), 'a')],
      'one with a protected member': [true, () => addPillar('admin', collectionTarget('linux'), 'a')],
      'one beside': [false, () => addPillar('admin', collectionTarget('test'), 'a')],
      'its name': [false, () => change('admin', 'PATCH /collections/prod', { name: 'Production' })],
      'a move out of the tree': [true, () => change('admin', 'PATCH /collections/web', { parent_id: null })],
      'a new parent for a member': [
        true,
        () => change('admin', 'PATCH /collections/linux', { parent_id: 'test' }),
      ],
      'any rule': [true, () => setRule('test', { field: 'master', op: 'exists' })],
      'a protected minion': [true, () => addPillar('admin', minionTarget('web-1'), 'a')],
      'another minion': [false, () => addPillar('admin', minionTarget('test-1'), 'a')],
      'joining by name': [true, () => register('db-1', ['prod'])],
      'joining by rule': [true, () => register('web-2', [])],
      'a rename into the rule': [
        true,
        () => change('admin', 'POST /masters/m1/minions/test-1/move', { id: 'web-3' }),
      ],
      'not joining': [false, () => register('test-2', ['test'])],
      'the protection': [true, () => change('admin', 'DELETE /protections/prod')],
    };
    for (const [label, [expected, write]] of Object.entries(writes)) {
      const response = await write();
      assert.ok(
        expected ? isHeld(response) : Number(response.status) < 300,
        `${label}: ${JSON.stringify(response)}`,
      );
    }
    const minion = '{kind: minion, master: m1, id: web-4}';
    assert.match(await run('admin', 'import - --yes', 5, minion), /held by the protection prod.*--propose/su);
    const onFacts = await setRule('web', { any: [{ field: 'hostname', op: 'exists' }] }, '?emergency=true');
    assert.match(String(onFacts.detail), /uses hostname, which a minion can set to any value/u);
    const negated = await setRule('web', { not: { field: 'hostname', op: 'exists' } }, '?emergency=true');
    assert.match(String(negated.detail), /uses hostname, which a minion can set to any value/u);
  });

  test('a minion does not slip into a protected tree when its other memberships make room', async () => {
    const collectionIds = Array.from({ length: LIMITS.collectionsPerMinion }, (_, i) => `c${i}`);
    await run(
      'author',
      'import - --yes',
      0,
      collectionIds.map((id) => `{kind: collection, id: ${id}, name: ${id}}`).join('\n---\n'),
    );
    const minion = 'PUT /masters/m1/minions/web-9';
    // Only an import can add a minion that has no room for a matching rule.
    await run(
      'author',
      'import - --yes',
      0,
      `{kind: minion, master: m1, id: web-9, collections: [${collectionIds}]}`,
    );
    assert.ok(isHeld(await change('author', minion, { collections: [] })));
    await run('author', 'import - --yes', 5, '{kind: minion, master: m1, id: web-9, collections: []}');
    assert.equal((await change('author', 'DELETE /masters/m1/minions/web-9')).status, 204);
  });

  test('only trusted users can move a protected minion through its inventory, give it tasks, or delete it', async () => {
    const send = (user: string, name: string) =>
      callApi(user, 'POST /inventories', { master: 'm1', minion_id: 'web-1', os: { name } });
    assert.equal((await send('author', 'Debian')).status, 201);
    assert.ok(isHeld(await send('author', 'FreeBSD')));
    assert.equal((await send('tool', 'FreeBSD')).status, 200);
    await callApi('admin', 'POST /tasks/templates', {
      id: 'deploy',
      name: 'Deploy',
      schema: { type: 'object' },
    });
    const task = { tpl_id: 'deploy', collections: ['linux'], pillars: [{ name: 'release', value: 2 }] };
    assert.ok(isHeld(await callApi('author', 'POST /tasks', task)));
    const { id } = await callApi('tool', 'POST /tasks', task);
    assert.ok(isHeld(await callApi('author', `POST /tasks/${id}/state`, { state: 'cancelled' })));
    assert.equal((await callApi('tool', `POST /tasks/${id}/state`, { state: 'cancelled' })).status, 200);
    assert.ok(isHeld(await addPillar('tool', minionTarget('web-1'), 'a')));
    await fetchPillar('web-5');
    assert.ok(isHeld(await change('author', 'DELETE /masters/m1/minions/web-5')));
    assert.equal((await change('tool', 'DELETE /masters/m1/minions/web-5')).status, 204);
  });

  test('a second person reads the effects, approves and applies; the history names both', async () => {
    const line = 'pillar set ntp --root --value new.example';
    assert.match(
      await run('author', line, 5),
      /held by the protection prod\. Nothing was written\n {2}to do: propose .*--reason\n/u,
    );
    await run('author', `${line} --propose`, 2);
    const id = extractProposalId(await run('author', `${line} --propose --reason 'New time servers'`, 9));
    assert.match(await run('author', `proposal apply ${id}`, 5), /needs 1 approval, and has 0/u);
    assert.match(await run('author', `proposal approve ${id}`, 4), /you are its author/u);
    assert.equal((await fetchPillar('web-1')).ntp, 'old.example');
    await run('deputy', `proposal approve ${id} --apply`, 2);
    const output = await run('deputy', `proposal approve ${id} --apply --yes`);
    assert.match(output, /Effects on 4 minions\n.*ntp +"old.example" -> "new.example" +all 4 minions/u);
    assert.equal((await fetchPillar('web-1')).ntp, 'new.example');
    const history = await run('author', 'history ntp --root');
    assert.match(
      history,
      new RegExp(
        `author .*New time servers \\(proposal ${id}, approved by deputy, applied by deputy\\)`,
        'u',
      ),
    );
    assert.equal((await fetchPlan(id)).status, 409);

    const fetchAuditResults = async () => {
      const { items } = await callApi(
        'admin',
        'GET /audit?resource=pillars&name=ntp&kind=notable&notes=show&limit=3',
      );
      return (items as Row[]).map(({ user, outcome }) => ({ user, ...(outcome as Row) }) as Row);
    };
    await waitFor(
      'the audit record of the apply',
      async () => (await fetchAuditResults())[0]?.user === 'deputy',
    );
    assert.deepEqual(await fetchAuditResults(), [
      { user: 'deputy', result: 'applied', proposal: id, author: 'author' },
      { user: 'author', result: 'proposed', proposal: id, author: '' },
      { user: 'author', result: 'held', proposal: '', author: '' },
    ]);
  });

  test('a new token does not count as a second person until an approved change lists it', async () => {
    const { id } = await addPillar('admin', collectionTarget('prod'), 'b', '?propose=true');
    await addToken('middle', 'middle', 'admin');
    const token = await addToken('invented', 'lead', 'editor', 'middle');
    assert.match(String((await approve('invented', id)).detail), /you are its author.*it counts as/u);
    const ownProposal = await addPillar('lead', collectionTarget('prod'), 'c', '?propose=true');
    assert.equal((await approve('lead', ownProposal.id)).status, 403);
    assert.equal((await approve('night', ownProposal.id)).status, 403);
    assert.equal((await callApi('night', `POST /proposals/${ownProposal.id}/close`)).status, 403);
    assert.equal((await callApi('deputy', `POST /proposals/${ownProposal.id}/close`)).state, 'closed');

    await approveAndApply(
      extractProposalId(
        await run('admin', `${PROTECT_PROD} --token ${token} --propose --reason 'A new token'`, 9),
      ),
    );
    await approveAndApply(id, 'invented');
  });

  test('an approval survives a new minion and new effects on unprotected ones, and concurrent applies write once', async () => {
    const { id } = await addPillar('author', { tgt_type: 'root' }, 'motd', '?propose=true');
    const { digest } = await fetchPlan(id);
    await approve('lead', id);
    await fetchPillar('web-6');
    assert.equal((await fetchPlan(id)).digest, digest);
    const rival = await change('author', `PUT /pillars/${ntp}?propose=true`, { value: 'third.example' });
    await approve('lead', rival.id);
    await run('author', 'pillar create clock --collection test --as yaml', 0, '!ref ntp');
    assert.equal(((await fetchPlan(rival.id)).may as Row).apply, true);
    assert.equal((await callApi('lead', `POST /proposals/${rival.id}/approve`, { digest })).status, 412);

    const responses = await Promise.all(['author', 'lead', 'deputy'].map((user) => apply(user, id)));
    assert.deepEqual(responses.map(({ status }) => status).sort(), [200, 409, 409]);
    assert.equal((await fetchPillar('web-1')).motd, 1);
    await approveAndApply(
      (await change('author', `PUT /pillars/${ntp}?propose=true`, { value: 'fourth.example' })).id,
    );
    assert.equal((await apply('author', rival.id)).status, 412);
    assert.match(
      await run('lead', `proposal get ${rival.id}`),
      /author changed ntp in base.*third\.example/su,
    );
  });

  test('a proposed rule shows its new members, and a proposed secret shows no value', async () => {
    const { id } = await setRule('test', { field: 'minion_id', op: 'eq', value: 'web-1' }, '?propose=true');
    assert.match(await run('lead', `proposal get ${id}`), /\+ clock .*m1\/web-1/u);
    await approveAndApply(id);
    assert.equal((await fetchPillar('web-1')).clock, 'fourth.example');

    const secret = { ...collectionTarget('prod'), name: 'key', value: SECRET, is_secret: true };
    await approveAndApply((await callApi('author', 'POST /pillars?propose=true', secret)).id);
    const replaceId = extractProposalId(
      await run(
        'admin',
        'pillar replace key --collection prod --yes --propose --reason New',
        9,
        `${SECRET}-2`,
      ),
    );
    assert.match(
      await run('lead', `proposal get ${replaceId}`),
      /~ collection prod +key +\(secret\).*secret changed/su,
    );
    await approveAndApply(replaceId);
    assert.equal((await fetchPillar('web-1')).key, `${SECRET}-2`);

    const outline = { word: { '!secret': SECRET }, pin: { '!generate': { type: 'password' } } };
    await approveAndApply(
      (
        await callApi('admin', 'POST /pillars?propose=true', {
          ...collectionTarget('prod'),
          name: 'shop',
          outline,
        })
      ).id,
    );
    for (const [verb, field, expectedOutput] of [
      ['replace --yes', 'word', /~ collection prod +shop:word +\(secret replaced\)/u],
      ['rotate', 'pin', /~ collection prod +shop:pin +\(generated value rotated\)/u],
    ] as const) {
      const line = `pillar ${verb} shop --collection prod --field ${field} --propose --reason New`;
      const proposalId = extractProposalId(await run('admin', line, 9, `${SECRET}-2`));
      assert.match(await run('lead', `proposal get ${proposalId}`), expectedOutput);
      await run('admin', `proposal close ${proposalId}`);
    }
    const renameId = extractProposalId(
      await run('admin', 'pillar rename shop store --collection prod --propose --reason New', 9),
    );
    assert.match(
      await run('lead', `proposal get ${renameId}`),
      /Changes\n +~ collection prod +store \(moved from collection prod shop\) +\(secret\)\nEffects/u,
    );
    const { changes, plan } = JSON.parse(await run('lead', `proposal get ${renameId} --json`));
    assert.deepEqual(changes[0].moved_from, { scope: 'collection prod', name: 'shop' });
    assert.equal(plan.changes[0].moved_from, undefined);
    await run('admin', `proposal close ${renameId}`);
    assert.match(await run('lead', `proposal get ${renameId}`), /These values are kept until/u);
    await run('admin', `proposal close ${renameId} --erase`);
    assert.doesNotMatch(await run('lead', `proposal get ${renameId}`), /are kept/u);
  });

  test('an emergency needs an on-call user, closes proposals that would expose a sealed value, and alerts until acknowledged', async () => {
    const pendingProposal = await change('author', `PUT /pillars/${ntp}?propose=true`, {
      value: 'fifth.example',
    });
    const line = "pillar undo ntp --root --yes --emergency --reason 'Clocks drift'";
    await run('author', line, 4);
    await run('night', line);
    assert.equal((await fetchPillar('web-1')).ntp, 'new.example');
    const listEmergencies = async () =>
      JSON.stringify(await callApi('admin', 'GET /health')).match(/acknowledge \w+/gu) ?? [];
    const id = (await listEmergencies())[0]?.split(' ')[1];
    assert.match(
      await run('lead', `proposal get ${id}`),
      /not acknowledged.*night.*Clocks drift.*base +ntp \(restore\) +"fourth.example" -> "new.example"/su,
    );
    await run('night', `proposal acknowledge ${id}`, 4);
    await run('lead', `proposal acknowledge ${id}`);
    assert.deepEqual(await listEmergencies(), []);

    await run('author', 'pillar delete clock --collection test --yes --propose --reason Unused', 9).then(
      (text) => approveAndApply(extractProposalId(text)),
    );
    assert.equal((await change('admin', `POST /pillars/${ntp}/seal?emergency=true`)).status, 200);
    assert.equal((await callApi('author', `GET /proposals/${pendingProposal.id}`)).state, 'closed');
  });

  test('a scoped author sees only their own changes, and an approver sees each value in full', async () => {
    const scoped_roles = [{ role: 'editor', collections: ['web'] }];
    tokens.set('team', String((await callApi('admin', 'POST /tokens', { sub: 'team', scoped_roles })).token));
    const pillar = { ...collectionTarget('web'), name: 'long', value: `${'x'.repeat(900)}end` };
    const { id } = await callApi('team', 'POST /pillars?propose=true', pillar);
    const { changes, effects } = await callApi('team', `GET /proposals/${id}/effects`);
    assert.deepEqual([(changes as Row[]).length, effects], [1, undefined]);
    assert.deepEqual(
      ((await callApi('team', 'GET /proposals')).items as Row[]).map((proposal) => proposal.id),
      [id],
    );
    const other = await addPillar('author', collectionTarget('web'), 'other', '?propose=true');
    assert.equal((await callApi('team', `GET /proposals/${other.id}`)).status, 404);
    assert.match(await run('lead', `proposal get ${id}`), /xend"/u);
  });

  test('a proposed minion needs approval once a rule would make it protected', async () => {
    const ifAbsent = { 'if-none-match': '*' };
    const { id } = await callApi(
      'author',
      'PUT /masters/m1/minions/db-9?propose=true',
      { collections: [] },
      ifAbsent,
    );
    const rule = { any: ['web-*', 'db-*'].map((pattern) => ({ field: 'minion_id', op: 'glob', pattern })) };
    await approveAndApply((await setRule('web', rule, '?propose=true')).id);
    assert.match(String((await apply('author', id)).detail), /the protection prod needs 1 approval/u);
    await approveAndApply(id);
    assert.deepEqual((await callApi('author', 'GET /masters/m1/minions/db-9')).rule_collections, ['web']);
  });

  test('a write held by two protections needs approval under both', async () => {
    await run('admin', 'protection set linux --collection linux --approver deputy');
    assert.equal(
      (await addPillar('night', collectionTarget('linux'), 'both', '?emergency=true')).status,
      403,
    );
    const { id } = await addPillar('author', collectionTarget('web'), 'both', '?propose=true');
    await approve('lead', id);
    assert.match(String((await apply('lead', id)).detail), /the protection linux needs 1 approval/u);
    await approveAndApply(id, 'deputy');
    await approveAndApply((await change('admin', 'DELETE /protections/linux?propose=true')).id, 'deputy');
  });

  test('a scope restore is proposed as a whole, and only an emergency can break a schema', async () => {
    const { clock, pillarenv } = await addPillar(
      'admin',
      collectionTarget('web'),
      'first',
      '?emergency=true',
    );
    await addPillar('admin', collectionTarget('web'), 'second', '?emergency=true');
    await approveAndApply(
      extractProposalId(
        await run('author', `scope restore '${pillarenv}' --at ${clock} --yes --propose --reason Back`, 9),
      ),
    );
    assert.equal((await fetchPillar('web-1')).second, undefined);

    const typo = await run(
      'author',
      'schema set second --root --schema -',
      7,
      'properties: {a: {maximun: 1}}',
    );
    assert.match(typo, /maximun in #\/properties\/a is not a JSON Schema keyword/u);
    const pendingProposal = await addPillar('author', collectionTarget('web'), 'second', '?propose=true');
    const schema = await callApi(
      'author',
      'PUT /schemas/root:second?propose=true',
      { schema: { type: 'string' } },
      { 'if-none-match': '*' },
    );
    assert.match(await run('lead', `proposal get ${schema.id}`), /\+ base +schemas:second/u);
    await approveAndApply(schema.id);
    assert.equal((await approve('lead', pendingProposal.id)).status, 422);
    assert.equal((await addPillar('author', collectionTarget('web'), 'second', '?propose=true')).status, 422);
    assert.equal(
      (await addPillar('night', collectionTarget('web'), 'second', '?emergency=true')).status,
      201,
    );
  });

  test('a user who may reveal secrets can read a proposed one, and the audit log names the proposal', async () => {
    const sshd = { ...collectionTarget('prod'), name: 'sshd', value: { root_login: true }, is_secret: true };
    const { id } = await callApi('author', 'POST /pillars?propose=true', sshd);
    assert.match(await run('lead', `proposal get ${id}`), /colonnade pillar reveal .*--proposal/u);
    await run('lead', `pillar reveal --proposal ${id}`, 4);
    assert.equal(await run('admin', `pillar reveal --proposal ${id}`), '{"root_login":true}');
    await waitFor('the reveal in the audit log', async () =>
      JSON.stringify(await callApi('admin', 'GET /audit?kind=reveal')).includes(`proposal=${id}`),
    );

    const outline = { user: 'app', password: { '!secret': 'proposed' } };
    const db = await callApi('author', 'POST /pillars?propose=true', {
      ...collectionTarget('prod'),
      name: 'db',
      outline,
    });
    const [{ pid } = {}] = (await fetchPlan(db.id)).secrets as Row[];
    const reveal = (proposal: unknown) =>
      callApi('admin', `POST /pillars/${pid}/reveal?proposal=${proposal}&field=password`);
    assert.deepEqual([(await reveal(db.id)).value, (await reveal(id)).status], ['proposed', 404]);
    for (const proposalId of [id, db.id]) await callApi('author', `POST /proposals/${proposalId}/close`);
    assert.equal((await reveal(db.id)).status, 409);
  });

  test('a proposal to unseal stores no plaintext, and only a user who may reveal the secret applies it', async () => {
    const plaintext = 'sealed-until-applied';
    const isOnDisk = () =>
      globSync('**/*.sqlite*', { cwd: world.stack.dir }).some((file) =>
        readFileSync(path.join(world.stack.dir, file)).includes(plaintext),
      );
    const secrets = {
      whole: { value: plaintext, is_secret: true },
      fields: { outline: { a: { '!secret': plaintext }, b: { '!secret': SECRET } } },
      split: { value: { a: plaintext, b: SECRET }, is_secret: true },
    };
    const pids: unknown[] = [];
    for (const [name, content] of Object.entries(secrets))
      pids.push(
        (
          await callApi('admin', 'POST /pillars?emergency=true', {
            ...collectionTarget('prod'),
            name,
            ...content,
          })
        ).pid,
      );
    const ids: unknown[] = [];
    for (const args of ['whole', 'fields --field a', 'split --except b'])
      ids.push(
        extractProposalId(
          await run('admin', `pillar unseal ${args} --collection prod --yes --propose --reason Public`, 9),
        ),
      );
    const plans = JSON.stringify(await Promise.all(ids.map(fetchPlan)));
    assert.deepEqual([plans.includes(plaintext), isOnDisk()], [false, false]);
    assert.match(plans, /whole \(unseal\).*fields:a \(unseal\).*split \(unseal\).*except b/u);

    for (const id of ids) {
      await approve('lead', id);
      assert.equal(((await fetchPlan(id)).may as Row).apply, false);
      assert.match(String((await apply('lead', id)).detail), /secret:reveal/u);
      assert.equal((await apply('admin', id)).state, 'applied');
    }
    const { changes } = (await callApi('lead', `GET /proposals/${ids[0]}`)).written as { changes: Row[] };
    assert.deepEqual(
      changes.map(({ path, after }) => [path, after]),
      [['whole (unseal)', plaintext]],
    );
    const [wholeSecret, ...others] = await Promise.all(
      pids.map((pid) => callApi('deputy', `GET /pillars/${pid}`)),
    );
    assert.deepEqual(
      [wholeSecret?.value, ...others.map(({ outline }) => (outline as Row).a)],
      Array(3).fill(plaintext),
    );
    const { fields, split } = await fetchPillar('web-1');
    assert.deepEqual([fields, split], Array(2).fill({ a: plaintext, b: SECRET }));

    const { id } = await change('admin', `POST /pillars/${pids[1]}/unseal?propose=true`, { field: 'b' });
    await approve('lead', id);
    const outline = { a: plaintext, b: { '!secret': 'swapped' } };
    await change('admin', `PUT /pillars/${pids[1]}/outline?emergency=true`, { outline });
    assert.equal((await apply('admin', id)).status, 412);
  });

  test("a plan names a lapsed approval, and doesn't call a newly protected minion's secrets new", async () => {
    await createEstateWriter(world.api).minion('m2', 'mail-1', []);
    const minionPillar = { tgt_type: 'minion', master: 'm2', minion_id: 'mail-1', name: 'mailpw' };
    const { pid } = await callApi('admin', 'POST /pillars', {
      ...minionPillar,
      value: 'one',
      is_secret: true,
    });
    const { id } = await change('author', 'PUT /masters/m2/minions/mail-1?propose=true', {
      collections: ['prod'],
    });
    await approve('lead', id);
    await change('admin', `POST /pillars/${pid}/replace`, { value: 'two' });
    const plan = await run('lead', `proposal get ${id}`);
    assert.match(plan, /\+ mailpw .* \(secret\) /u);
    assert.match(plan, /lead approved an earlier plan at .*\n.* \(from lead or deputy\) and has none/u);
    await callApi('author', `POST /proposals/${id}/close`);
  });

  test("a token for a master's inventories is told what it can do", async () => {
    const { token } = await callApi('admin', 'POST /tokens', { sub: 'sender', inventories_of: 'm1' });
    tokens.set('sender', String(token));
    assert.match(await run('sender', 'whoami', 4), /only send the inventories of m1.*use another token/su);
  });

  test('a purge is shown as a purge', async () => {
    const { pid } = await addPillar('admin', collectionTarget('prod'), 'doomed', '?emergency=true');
    const { id } = await change('admin', `POST /pillars/${pid}/purge?propose=true`);
    const { changes, notes } = await fetchPlan(id);
    assert.match(JSON.stringify([changes, notes]), /doomed \(purge\).*whole history/u);
    await approveAndApply(id);
    assert.match(
      JSON.stringify((await callApi('lead', `GET /proposals/${id}`)).written),
      /doomed \(purge\)/u,
    );
  });

  test('an emergency shows its values and skipped checks, and an applied proposal its values', async () => {
    const schema = { schema: { maximum: 64 } };
    await callApi('admin', 'PUT /schemas/root:threads?emergency=true', schema, { 'if-none-match': '*' });
    const created = await addPillar('author', collectionTarget('prod'), 'threads', '?propose=true');
    await approveAndApply(created.id);
    const line = 'pillar set threads --collection prod --as json --value 128 --emergency --reason Load';
    const output = await run('night', line);
    assert.match(output, /threads must be <= 64/u);
    const id = /proposal get (\w+)/u.exec(output)?.[1];
    assert.equal((await callApi('lead', `POST /proposals/${id}/acknowledge`)).status, 200);
    assert.match(
      await run('lead', `proposal get ${id}`),
      /Skipped checks.*must be <= 64.*threads +1 -> 128/su,
    );
    const { changes } = (await callApi('lead', `GET /proposals/${created.id}`)).written as { changes: Row[] };
    assert.deepEqual(
      changes.map(({ path, after }) => [path, after]),
      [['threads', 1]],
    );

    const { items } = await callApi('lead', 'GET /proposals?state=overridden');
    const schemaProposal = (items as Row[]).find(({ changes }) =>
      JSON.stringify(changes).includes('schemas:threads'),
    );
    assert.match(
      JSON.stringify((await callApi('lead', `GET /proposals/${schemaProposal?.id}`)).written),
      /"maximum":64/u,
    );
  });

  test('a schema can forbid a secret where it needs to see the value', async () => {
    const visible = { 'x-colonnade-secret': false };
    const schema = { ...visible, properties: { root_login: { ...visible, const: false } } };
    await callApi(
      'admin',
      'PUT /schemas/collection:test:sshd?emergency=true',
      { schema },
      { 'if-none-match': '*' },
    );
    const write = (content: object) =>
      callApi('author', 'POST /pillars', { ...minionTarget('test-1'), name: 'sshd', ...content });
    const wholeSecret = await write({ value: { root_login: true }, is_secret: true });
    assert.match(String(wholeSecret.detail), /sshd must not be a secret/u);
    const field = await write({ outline: { root_login: { '!secret': true } } });
    assert.match(String(field.detail), /sshd:root_login must not be a secret/u);
    assert.equal((await write({ outline: { root_login: false, key: { '!secret': 'k' } } })).status, 201);
  });

  test('a CA that protected minions use is rotated only with an approval', async () => {
    for (const name of ['used', 'unused'])
      await callApi('admin', 'POST /authorities', { name, names: ['*.example'] });
    const early = await callApi('admin', 'POST /authorities/used/rotate?propose=true');
    const recipe = '!generate {type: certificate, ca: used, names: [www.example]}';
    await approveAndApply(
      extractProposalId(
        await run('admin', 'pillar create tls --collection prod --as yaml --propose --reason TLS', 9, recipe),
      ),
    );
    assert.equal((await callApi('admin', 'POST /authorities/unused/rotate')).status, 200);
    assert.ok(isHeld(await callApi('admin', 'POST /authorities/used/rotate')));
    assert.equal((await apply('admin', early.id)).status, 409);
    const { id } = await callApi('admin', 'POST /authorities/used/rotate?propose=true');
    await approve('lead', id);
    assert.equal((await apply('lead', id)).status, 403);
    const fetchStates = async () =>
      ((await callApi('admin', 'GET /authorities')).items as Row[]).map(({ state }) => state);
    assert.equal(new Set(await fetchStates()).size, 2);
    await apply('admin', id);
    assert.equal(new Set(await fetchStates()).size, 1);
  });

  test('a held apply becomes a proposal; from CI it needs one more approval, or none with --via', async () => {
    const git = (...args: string[]) =>
      execFileSync('git', args, { cwd: cli.dir, env: cli.env, encoding: 'utf8' });
    const commit = (workers: number) => {
      writeFileSync(
        path.join(cli.dir, 'estate/collections/linux.yaml'),
        `name: linux\npillars: {workers: ${workers}}\n`,
      );
      git('add', 'estate');
      git('commit', '--quiet', '--message', `Use ${workers} workers`);
    };
    await run('admin', 'repository create main --collection linux');
    await run('admin', 'repository trust main --ci estate --may apply');
    const proof = await platform.sign({ sub: 'job', project_id: '42' });
    tokens.set(
      'job',
      String((await callApi('admin', 'POST /sign-in', { ci: 'estate', token: proof })).token),
    );
    git('init', '--quiet', '--initial-branch=main');
    await run('author', 'pull estate --repository main');
    commit(8);
    assert.match(await run('author', 'plan estate'), /Protection prod needs 1 approval\./u);
    const id = extractProposalId(await run('job', 'apply estate', 9));
    assert.equal(extractProposalId(await run('job', 'apply estate', 9)), id);
    await run('lead', `proposal approve ${id} --apply --yes`, 9);
    await approveAndApply(id, 'deputy');
    assert.equal((await fetchPillar('web-1')).workers, 8);
    assert.match(await run('author', 'plan estate --check'), /No changes/u);

    await approveAndApply(
      extractProposalId(await run('admin', `${PROTECT_PROD} --via main --propose --reason 'Git reviews'`, 9)),
    );
    await run('admin', 'repository trust main --ci other --may apply', 5);
    await run('admin', 'repository delete main --yes', 5);
    commit(16);
    await run('author', 'apply estate', 9);
    await run('job', 'apply estate');
    assert.equal((await fetchPillar('web-1')).workers, 16);
    await run('night', 'pillar set workers --collection linux --value 128 --emergency --reason Outage');
    await run('admin', 'pillar set workers --collection linux --value 64 --emergency --reason Calmer');
    assert.match(
      await run('author', 'plan estate', 5),
      /was changed in an emergency by night .*, proposal \w+, [\w ]*acknowledged.*: Outage; then changed in an emergency by \S+ .*: Calmer/u,
    );
    await run('admin', 'repository delete main --yes --emergency --reason Gone');
    await run('admin', 'repository create main --all', 5);
  });

  test('a change to how protected minions are served is held, and so is a task that names one', async () => {
    const master = { envs: ['live'], on_unknown_minion: 'register', serve: 'generation' };
    const served = await change('admin', 'PUT /masters/m1?propose=true', master);
    const minions = [{ master: 'm1', minion_id: 'web-1' }];
    const task = { tpl_id: 'deploy', minions, pillars: [{ name: 'release', value: 3 }] };
    assert.deepEqual(
      [served.protections, isHeld(await callApi('author', 'POST /tasks', task))],
      [['prod'], true],
    );
  });

  test("an editor cannot apply someone else's proposal", async () => {
    const { id } = await addPillar('author', { tgt_type: 'root', env: 'dev' }, 'foreign', '?propose=true');
    assert.equal((await apply('night', id)).status, 403);
  });

  test('memberships are proposed for one minion at a time', async () => {
    const line = 'minion add m1 test-1 test-2 --collection prod --propose --reason Join';
    assert.match(await run('author', line, 2), /--propose takes one minion/u);
  });

  test('a plan refuses a rule on facts in a protected tree', async () => {
    await run('admin', 'repository create whole --all');
    await run('admin', 'pull whole --repository whole');
    appendFileSync(
      path.join(cli.dir, 'whole/collections/prod.yaml'),
      'rule: {field: hostname, op: exists}\n',
    );
    assert.match(
      await run('admin', 'plan whole', 2),
      /prod uses hostname, which a minion can set to any value/u,
    );
  });

  test('a collection with a rule on facts cannot be protected', async () => {
    const line = 'protection set bsd --collection bsd --approver lead';
    assert.match(await run('admin', line, 5), /bsd uses os\.name, which a minion can set to any value/u);
  });

  test('the audit log says who approved and what was held, and no file contains the secret', async () => {
    const readLogs = () =>
      globSync('**/*.{log,jsonl}', { cwd: world.stack.dir })
        .map((file) => readFileSync(path.join(world.stack.dir, file), 'utf8'))
        .join('');
    await waitFor('the last apply in the audit log', () => readLogs().includes('Use 16 workers'));
    const text = readLogs();
    for (const note of [
      'approvers":"lead,deputy',
      'protections":"prod',
      'emergency":"true',
      'counts-as":"',
      'proposal":"',
    ])
      assert.ok(text.includes(`"colonnade/${note}`), note);
    assert.ok(!text.includes(SECRET));
  });
}
